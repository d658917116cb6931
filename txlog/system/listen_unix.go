//go:build unix

package system

import (
	"net"
	"sync/atomic"
	"syscall"
)

// Listen opens a TCP port. On Linux and Windows, the port is free again when Close returns.
func Listen(address string) (net.Listener, error) {
	opened, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return &listener{TCPListener: opened.(*net.TCPListener)}, nil
}

// listener shuts its socket down before it closes it. A child process has a copy of every socket
// until it has loaded its program, and that copy would keep the port in use.
type listener struct {
	*net.TCPListener
	closing atomic.Bool
}

func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.TCPListener.Accept()
	if err != nil && l.closing.Load() {
		// The shutdown ends Accept with EINVAL, which servers would take for a fault.
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	return conn, err
}

func (l *listener) Close() error {
	l.closing.Store(true)
	if socket, err := l.SyscallConn(); err == nil {
		// Some systems can't shut a listener down. Closing it is all that can be done there.
		_ = socket.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	return l.TCPListener.Close()
}
