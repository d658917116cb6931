package postgres

import (
	"runtime"
	"syscall"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// onEndingThread calls f on a thread, and waits until that has ended.
func onEndingThread(t *testing.T, f func()) {
	thread := make(chan int)
	var run func()
	run = func() {
		runtime.LockOSThread()
		if syscall.Gettid() == syscall.Getpid() { // the main thread never ends
			go run()
			<-t.Context().Done()
			runtime.UnlockOSThread()
			return
		}
		f()
		thread <- syscall.Gettid()
	}
	go run()
	id := <-thread
	wait.Until(t, "the thread has ended", func() (error, bool) {
		err := syscall.Tgkill(syscall.Getpid(), id, 0)
		return err, err != nil
	})
}

func TestSlowAServerOutlivesTheThreadThatAskedForIt(t *testing.T) {
	s := ForTest(t)
	s.Kill()
	var err error
	onEndingThread(t, func() { err = s.Start(t.Context()) })
	if err == nil {
		_, err = s.Query(t.Context(), "SELECT pg_sleep(0.2)")
	}
	if err != nil {
		t.Error(err)
	}
}
