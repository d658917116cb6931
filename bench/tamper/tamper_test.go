package tamper

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// With TAMPER_FILE set, the test program is the process that gets the faults. For each line that it
// reads, it syncs a file and prints the time, the duration and the result.
func TestMain(m *testing.M) {
	path := os.Getenv("TAMPER_FILE")
	if path == "" {
		goleak.VerifyTestMain(m)
		return
	}
	f, err := os.Create(path)
	for lines := bufio.NewScanner(os.Stdin); err == nil && lines.Scan(); {
		began := time.Now()
		_, written := f.WriteString("x")
		synced := errors.Join(written, f.Sync())
		fmt.Println(time.Now().Unix(), time.Since(began).Milliseconds(), errors.Is(synced, syscall.EIO))
	}
}

// victim is such a process.
type victim struct {
	t      *testing.T
	cmd    *exec.Cmd
	ask    io.Writer
	answer *bufio.Reader
}

// look makes the process sync once, and returns what it prints.
func (v *victim) look() (unix, millis int64, failed bool) {
	v.t.Helper()
	if _, err := fmt.Fprintln(v.ask); err != nil {
		v.t.Fatal(err)
	}
	if _, err := fmt.Fscanln(v.answer, &unix, &millis, &failed); err != nil {
		v.t.Fatal(err)
	}
	return unix, millis, failed
}

func start(t *testing.T, attributes *syscall.SysProcAttr) *victim {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "TAMPER_FILE="+filepath.Join(t.TempDir(), "file"))
	cmd.SysProcAttr = attributes
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	return &victim{t, cmd, in, bufio.NewReader(out)}
}

// skipIfRefused skips the test if this system doesn't support the fault.
func skipIfRefused(t *testing.T, err error) {
	t.Helper()
	if err != nil && !errors.Is(err, ErrSyncs) && !errors.Is(err, ErrClock) {
		t.Fatal(err)
	}
	if err != nil {
		t.Skipf("not supported here, so only the error was tested: %v", err)
	}
}

// The syncs of one process are delayed or fail, those of another one aren't.
func TestSyncsOfOneProcessAreLateOrFail(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so the thread ends with the test
	syncs, err := Watch()
	skipIfRefused(t, err)
	t.Cleanup(func() {
		if err := syncs.Close(); err != nil {
			t.Error(err)
		}
	})
	one, other := start(t, nil), start(t, nil)
	if _, _, failed := one.look(); failed {
		t.Fatal("a sync failed without a fault")
	}
	syncs.Set(one.cmd.Process.Pid, How{Late: 300 * time.Millisecond})
	if _, millis, failed := one.look(); failed || millis < 300 {
		t.Errorf("a delayed sync took %d ms, failed: %v", millis, failed)
	}
	syncs.Set(one.cmd.Process.Pid, How{Fail: true})
	if _, _, failed := one.look(); !failed {
		t.Error("a sync did not fail")
	}
	if _, _, failed := other.look(); failed {
		t.Error("another process's sync failed")
	}
	syncs.Set(one.cmd.Process.Pid, How{})
	if _, _, failed := one.look(); failed || syncs.Failed() != 1 {
		t.Errorf("after the fault, failed: %v; %d failed syncs, want 1", failed, syncs.Failed())
	}
}

// Only the time of day of one process jumps.
func TestAClockJumps(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	attributes := &syscall.SysProcAttr{}
	Traced(attributes)
	v := start(t, attributes)
	clock, err := OwnClock(v.cmd.Process.Pid)
	skipIfRefused(t, err)
	for _, ahead := range []time.Duration{0, time.Hour, -48 * time.Hour, 0} {
		if err := clock.Set(ahead); err != nil {
			t.Fatal(err)
		}
		unix, millis, _ := v.look()
		if off := time.Until(time.Unix(unix, 0).Add(-ahead)); off.Abs() > 10*time.Second || millis > 10_000 {
			t.Errorf("clock set %v ahead: got a difference of %v, and a sync took %d ms", ahead, off, millis)
		}
	}
}
