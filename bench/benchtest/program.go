package benchtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// testTime limits a run on real processes. It is much longer than any run takes.
const testTime = 10 * time.Minute

// Program returns the path of the lockstep program, built from the present sources.
func Program(t *testing.T) string {
	t.Helper()
	path, err := build()
	if err != nil {
		t.Fatalf("building the program: %v", err)
	}
	return path
}

// build builds the program in the module's folder bin/test. The go command doesn't link a program
// that is up to date, so the tests of all packages share one link.
var build = sync.OnceValues(func() (string, error) {
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("finding the module: %w", err)
	}
	dir := filepath.Join(filepath.Dir(strings.TrimSpace(string(mod))), "bin", "test")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// The packages are tested by several processes at once. One builds, and the others wait.
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("locking %s: %w", dir, err)
	}
	path := filepath.Join(dir, "lockstep")
	if out, err := exec.Command("go", "build", "-o", path, "lockstep/cmd/lockstep").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return path, nil
})

// Folder returns a folder for a run's cluster. If the run fails and leaves its files, the test logs
// the end of each node's log.
func Folder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lockstep-bench-run-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !t.Failed() {
			if err := os.RemoveAll(dir); err != nil {
				t.Error(err)
			}
			return
		}
		logs, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		for _, name := range logs {
			if text, err := os.ReadFile(name); err == nil {
				t.Logf("%s ends with\n%s", name, text[max(0, len(text)-5000):])
			}
		}
	})
	return dir
}

// Context returns a context that limits a run. The time begins after the program was built, which may
// take minutes.
func Context(t *testing.T) context.Context {
	t.Helper()
	Program(t)
	ctx, cancel := context.WithTimeout(context.Background(), testTime)
	t.Cleanup(cancel)
	return ctx
}

// Lingering returns options for goleak that ignore the goroutines of fasthttp that don't end.
func Lingering() []goleak.Option {
	return []goleak.Option{
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*HostClient).connsCleaner"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"), // sleeps for up to ten seconds after its server has stopped
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
	}
}
