//go:build !race

package peer

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// directConn reads and writes without telling Go's scheduler. The socket never blocks, so the scheduler
// has nothing to do. But it would wake its monitor thread, which then polls every 20 µs. That is a tenth
// of the CPU time of a small entry.
type directConn struct {
	net.Conn
	raw syscall.RawConn
}

// direct returns a faster form of a connection without TLS.
func direct(c net.Conn) net.Conn {
	if tcp, ok := c.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &directConn{c, raw}
		}
	}
	return c
}

func (c *directConn) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	var errno syscall.Errno
	if err := c.raw.Read(func(fd uintptr) bool {
		n, errno = transfer(syscall.SYS_READ, fd, p)
		return errno != syscall.EAGAIN
	}); err != nil {
		return 0, err
	}
	if errno != 0 {
		return 0, c.failure("read", errno)
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

func (c *directConn) Write(p []byte) (written int, err error) {
	var errno syscall.Errno
	if err := c.raw.Write(func(fd uintptr) bool {
		for errno = 0; written < len(p) && errno == 0; {
			var n int
			n, errno = transfer(syscall.SYS_WRITE, fd, p[written:])
			written += n
		}
		return errno != syscall.EAGAIN
	}); err != nil {
		return written, err
	}
	if errno != 0 {
		return written, c.failure("write", errno)
	}
	return written, nil
}

// failure returns the error that package net would.
func (c *directConn) failure(op string, errno syscall.Errno) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, errno)}
}

func transfer(call, fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		if errno == 0 {
			return int(n), 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}
