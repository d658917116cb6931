package tamper

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// How is the behaviour of a process's syncs.
type How struct {
	Late time.Duration // delay before each sync
	Fail bool          // make no sync, and return an I/O error
}

// Syncs controls the syncs of all processes that a thread started.
type Syncs struct {
	questions *os.File

	mu     sync.Mutex
	how    map[int]How // by process
	failed atomic.Int64
}

// notification and response are the kernel's seccomp_notif and seccomp_notif_resp.
type notification struct {
	id           uint64
	task, flags  uint32
	call         int32
	architecture uint32
	at           uint64
	arguments    [6]uint64
}

type response struct {
	id    uint64
	value int64
	errno int32
	flags uint32
}

// Watch makes the kernel ask about the syncs of all processes that this thread starts from now on.
// The calling goroutine must be locked to its thread, and never unlock it.
func Watch() (*Syncs, error) {
	var filter = []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 0}, // the system call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSyncs, err)
	}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	runtime.KeepAlive(filter)
	if errno != 0 {
		return nil, fmt.Errorf("%w: %w", ErrSyncs, errno)
	}
	if err := unix.SetNonblock(int(fd), true); err != nil { // so that the runtime can poll it
		return nil, errors.Join(fmt.Errorf("syncs: %w", err), unix.Close(int(fd)))
	}
	s := &Syncs{questions: os.NewFile(fd, "syncs"), how: map[int]How{}}
	go s.answer()
	return s, nil
}

// Set sets the behaviour of a process's syncs from now on.
func (s *Syncs) Set(pid int, how How) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.how[pid] = how; how == (How{}) {
		delete(s.how, pid)
	}
}

// Failed returns the number of syncs that have failed.
func (s *Syncs) Failed() int64 { return s.failed.Load() }

// Close ends the control. The processes must have ended, because their syncs would get no answer.
func (s *Syncs) Close() error { return s.questions.Close() }

// answer answers the kernel's questions until Close.
func (s *Syncs) answer() {
	conn, err := s.questions.SyscallConn()
	if err != nil {
		return // closed
	}
	for {
		var n notification
		var failed error
		err := conn.Read(func(fd uintptr) bool {
			ready := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
			if _, err := unix.Poll(ready, 0); err != nil || ready[0].Revents == 0 {
				return false
			}
			if ready[0].Revents&unix.POLLIN == 0 {
				failed = os.ErrClosed // all processes have ended
				return true
			}
			n = notification{}
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))); errno != 0 {
				n.id = 0 // the process was killed meanwhile
			}
			return true
		})
		if err != nil || failed != nil {
			return
		}
		if n.id != 0 {
			s.judge(&n)
		}
	}
}

// judge answers one question, immediately or after the delay.
func (s *Syncs) judge(n *notification) {
	how := s.of(int(n.task))
	v := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	if how.Fail {
		v.flags, v.errno = 0, -int32(unix.EIO)
		s.failed.Add(1)
	}
	if how.Late == 0 {
		s.send(&v)
		return
	}
	time.AfterFunc(how.Late, func() { s.send(&v) })
}

func (s *Syncs) send(v *response) {
	conn, err := s.questions.SyscallConn()
	if err != nil {
		return // closed: no process waits
	}
	// An error means that the process was killed meanwhile.
	_ = conn.Control(func(fd uintptr) {
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(v)))
	})
}

// of returns the behaviour for the process of a thread.
func (s *Syncs) of(task int) How {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.how) == 0 {
		return How{}
	}
	status, err := os.ReadFile("/proc/" + strconv.Itoa(task) + "/status")
	if err != nil {
		return How{} // the process was killed
	}
	_, rest, _ := bytes.Cut(status, []byte("\nTgid:"))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	pid, err := strconv.Atoi(string(bytes.TrimSpace(line)))
	if err != nil {
		return How{}
	}
	return s.how[pid]
}
