package simkit

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/shirou/gopsutil/v4/disk"
	"github.com/valyala/fasthttp"
)

const (
	// testVariable names the test that a process was started for.
	testVariable = "LOCKSTEP_SIMULATED_TEST"
	// memoryFolder is Linux's file system in memory. Syncs would take most of a test's time on a disk.
	memoryFolder = "/dev/shm"
	// minMemoryBytes is the room that several clusters need there. A container often has only 64 MiB.
	minMemoryBytes = 2 << 30
	// lastSleep outlasts the sleep of fasthttp's cleaner, which must end before its bubble does.
	lastSleep = 10 * time.Minute
)

// Run runs a test in simulated time. It starts the test's function again in a new process, so nothing
// costly should come before it.
func Run(t *testing.T, test func(t *testing.T, network *Network)) {
	t.Helper()
	if InOwnProcess(t) {
		inBubble(t, test)
		return
	}
	runProcess(t, Command(t, t.Name()))
}

// runProcess runs the test's own process, and takes over its result.
func runProcess(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	output, err := cmd.CombinedOutput()
	switch text := string(output); {
	case err != nil:
		t.Fatalf("in simulated time: %v\n%s", err, text)
	case strings.Contains(text, "--- SKIP: "+t.Name()+" "):
		t.Skip(text)
	case !strings.Contains(text, "--- PASS: "+t.Name()+" "):
		t.Fatalf("the new process didn't find this test; give it the same name in every run:\n%s", text)
	default:
		t.Log(text)
	}
}

// InOwnProcess reports whether this process was started for the test.
func InOwnProcess(t *testing.T) bool { return os.Getenv(testVariable) == t.Name() }

// Command returns the process for the test with this name. It gets the package's own flags, followed by args.
// Its files are removed when t ends, also after a panic.
func Command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-test.v", "-test.run="+exactly(name))
	flag.Visit(func(f *flag.Flag) {
		isOwn := !strings.HasPrefix(f.Name, "test.")
		if isOwn || f.Name == "test.short" {
			cmd.Args = append(cmd.Args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	if deadline, limited := t.Deadline(); limited {
		// The process must time out first. Only then does t show its stacks and remove its files.
		cmd.Args = append(cmd.Args, fmt.Sprint("-test.timeout=", childTimeout(deadline)))
	}
	cmd.Args = append(cmd.Args, args...)
	folder := scratchFolder(t)
	cmd.Env = append(os.Environ(), testVariable+"="+name, "TMPDIR="+folder, "GOTMPDIR="+folder)
	// The goroutines of a bubble mostly take turns, which is cheapest on one thread.
	cmd.Env = append(cmd.Env, "GOMAXPROCS="+cmp.Or(os.Getenv("GOMAXPROCS"), "1"))
	// Their heaps are small, so the collector would run all the time.
	cmd.Env = append(cmd.Env, "GOGC="+cmp.Or(os.Getenv("GOGC"), "400"))
	// Nodes prefer idle peers for reads. They take the machine for idle if gopsutil finds no /proc.
	cmd.Env = append(cmd.Env, "HOST_PROC="+folder)
	return cmd
}

// childTimeout leaves the parent a twentieth of its remaining time. It is never 0, which would mean no limit.
func childTimeout(deadline time.Time) time.Duration {
	left := time.Until(deadline)
	return max(left-left/20, time.Millisecond)
}

// exactly returns the pattern that matches only the test with this name.
func exactly(name string) string {
	levels := strings.Split(name, "/")
	for i, level := range levels {
		levels[i] = "^" + regexp.QuoteMeta(level) + "$"
	}
	return strings.Join(levels, "/")
}

// scratchFolder returns a temporary folder, in memory if there is room.
func scratchFolder(t *testing.T) string {
	usage, err := disk.Usage(memoryFolder)
	if err != nil || usage.Free < minMemoryBytes {
		return t.TempDir()
	}
	folder, err := os.MkdirTemp(memoryFolder, "lockstep-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(folder); err != nil {
			t.Error(err)
		}
	})
	return folder
}

func inBubble(t *testing.T, test func(t *testing.T, network *Network)) {
	// The first response starts an endless goroutine for the Date header. It must stay outside the bubble.
	_, _ = new(fasthttp.Response).WriteTo(io.Discard)

	dog := startWatchdog()
	defer dog.stop()
	realStart := time.Now()
	synctest.Test(t, func(t *testing.T) {
		// A bubble begins in the year 2000, before the times of its files and of global variables.
		time.Sleep(time.Until(realStart.Truncate(time.Second).Add(time.Second)))
		t.Cleanup(func() { time.Sleep(lastSleep) })
		t.Cleanup(dog.followClock())
		network := NewNetwork()
		t.Cleanup(network.Close)
		test(t, network)
	})
}
