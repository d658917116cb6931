package system

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"lockstep/txlog/testkit/wait"
)

var generations = flag.Int("generations", 0, "act as a member of a family with this many generations")

func member(generations int) *exec.Cmd {
	return exec.Command(os.Args[0], "-test.run=^TestAFamilyEndsAsAWhole$", fmt.Sprint("-generations=", generations))
}

func TestAFamilyEndsAsAWhole(t *testing.T) {
	if *generations > 0 {
		live(*generations)
	}
	for how, end := range map[string]func(int){
		"asked":  AskFamily,
		"killed": KillFamily,
		"left by its first process": func(pid int) {
			first, _ := os.FindProcess(pid)
			_ = first.Kill()
			KillFamily(pid)
		},
	} {
		cmd := member(2)
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := StartFamily(cmd); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewReader(out)
		if _, err := lines.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		if !FamilyLives(cmd.Process.Pid) {
			t.Errorf("%s: the family counts as ended too early", how)
		}
		end(cmd.Process.Pid)
		if rest, _ := io.ReadAll(lines); len(rest) > 0 { // the pipe ends with the last member
			t.Errorf("%s: %s", how, rest)
		}
		if cmd.Wait() == nil {
			t.Errorf("%s: it ended with success", how)
		}
		KillFamily(cmd.Process.Pid)
	}
}

// live starts the next generation. The last one says that it runs, and later that it still does.
func live(generations int) {
	if generations > 1 {
		child := member(generations - 1)
		child.Stdout = os.Stdout
		_ = child.Run()
		os.Exit(1)
	}
	fmt.Println("running")
	<-time.After(20 * time.Second)
	fmt.Println("the grandchild survived")
	os.Exit(1)
}

// Otherwise a new process could get the id, and be killed in its place.
func TestAFamilyKeepsItsIDUntilItIsForgotten(t *testing.T) {
	const code = 73 // tells these processes from later ones with their ids
	taken := func(pid int) bool {
		h, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(pid))
		if err != nil {
			return false
		}
		defer windows.CloseHandle(h)
		var got uint32
		return windows.GetExitCodeProcess(h, &got) == nil && got == code
	}
	run := func(start func(*exec.Cmd) error) int {
		cmd := exec.Command("cmd", "/c", "exit", fmt.Sprint(code))
		if err := start(cmd); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code {
			t.Fatal(err)
		}
		return cmd.Process.Pid
	}
	awaitFree := func(what string, pid int) {
		wait.Until(t, what+" is free", func() (int, bool) { return pid, !taken(pid) })
	}
	for how, forget := range map[string]func(int){"killed": KillFamily, "released": ReleaseFamily} {
		pid := run(StartFamily)
		awaitFree("the id of a later, plain process", run((*exec.Cmd).Start)) // the system frees ids with a delay
		if !taken(pid) {
			t.Errorf("the id is free before the family is %s", how)
		}
		forget(pid)
		awaitFree("the id of a family that was "+how, pid)
	}
}

func TestABatchFileGetsNoCommandsAsArguments(t *testing.T) {
	if err := StartFamily(exec.Command(`C:\tasks\sweep.CMD`, "a&b")); !errors.Is(err, errBatchArgument) {
		t.Errorf("got %v", err)
	}
	if err := checkBatchArguments(exec.Command(`C:\tasks\sweep.exe`, "a&b")); err != nil {
		t.Error(err)
	}
}
