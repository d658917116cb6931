package tasks

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// Without memory, the kernel kills the process with the highest score. This adjustment adds all of
	// the machine's memory to a command's, so that it comes before a node of any size. It is inherited.
	scoreFile  = "/proc/self/oom_score_adj"
	firstToDie = "1000"
	// anyChild lets Wait4 also see children that were cloned without SIGCHLD.
	anyChild = syscall.WALL
)

// startTree makes the keeper a subreaper: an orphan becomes its child. So no process can leave the tree,
// and the tree is empty when the keeper has no child.
func startTree(cmd *exec.Cmd) (*tree, error) {
	t := &tree{groupOnly: !ownProc()}
	if t.groupOnly {
		fmt.Fprintln(cmd.Stderr, "lockstep: processes can't be listed, so those that detach themselves may outlive the command; mount /proc for the node's PID namespace")
	}
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		fmt.Fprintf(cmd.Stderr, "lockstep: this system allows no subreaper, so processes that detach themselves may outlive the command: %v\n", err)
		t.groupOnly = true
	}
	// The command must have the score before it can start others. The keeper must not keep it.
	own, err := os.ReadFile(scoreFile)
	if err == nil {
		err = os.WriteFile(scoreFile, []byte(firstToDie), 0)
		defer func() { _ = os.WriteFile(scoreFile, own, 0) }()
	}
	if err != nil {
		fmt.Fprintf(cmd.Stderr, "lockstep: if the command runs out of memory, the kernel may kill the node instead: %v\n", err)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return t, t.start(cmd)
}

// signal reaches each process once, because many programs take a second SIGTERM for an order to hurry.
// It lists them first, and so spares what they start in order to clean up.
func (t *tree) signal(s syscall.Signal) {
	all := descendants(allProcesses(), os.Getpid())
	reached := t.signalGroup(s) // unlike the list, this can't miss a fork
	for _, p := range all {
		p.signal(s, reached)
	}
}

// killMarked kills the processes that have a variable. It finds those of a keeper that was killed itself.
func killMarked(variable string) {
	killed := map[procEntry]bool{}
	for round, found := 0, true; found && round < killRounds; round++ { // they may fork meanwhile
		found = false
		for _, p := range allProcesses() {
			if env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", p.pid)); !killed[p] && bytes.Contains(env, []byte(variable+"\x00")) {
				p.signal(syscall.SIGKILL, 0)
				killed[p], found = true, true
			}
		}
	}
}

// procEntry is a process as /proc has it. Ids are reused, so only pid and began together name it.
type procEntry struct {
	pid, parent, group int
	began              uint64 // in ticks since the boot
}

func readProcess(pid int) (p procEntry, ok bool) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The name may contain anything. Fields 3 and later of proc_pid_stat(5) follow it.
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) < 20 {
		return p, false
	}
	_, err := fmt.Sscan(fields[1]+" "+fields[2]+" "+fields[19], &p.parent, &p.group, &p.began)
	p.pid = pid
	return p, err == nil
}

// ownProc is false if /proc is missing, or belongs to another namespace, whose ids mean other processes.
func ownProc() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid())
}

func allProcesses() (all []procEntry) {
	if !ownProc() {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			if p, ok := readProcess(pid); ok {
				all = append(all, p)
			}
		}
	}
	return all
}

// descendants returns those of a process, parents first.
func descendants(all []procEntry, root int) []procEntry {
	var found []procEntry
	children := map[int][]procEntry{}
	for _, p := range all {
		if p.pid == root {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(found); i++ {
		for _, child := range children[found[i].pid] {
			if child.began >= found[i].began { // an older one is the child of an earlier owner of the id
				found = append(found, child)
			}
		}
	}
	return found[min(1, len(found)):]
}

// signal does nothing if the process has ended, or is in the group except. The handle is a pidfd, which
// stays with one process. So a check after opening it holds for the signal.
func (p procEntry) signal(s syscall.Signal, except int) {
	handle, err := os.FindProcess(p.pid)
	if err != nil {
		return
	}
	defer func() { _ = handle.Release() }()
	if now, ok := readProcess(p.pid); ok && now.began == p.began && (except == 0 || now.group != except) {
		_ = handle.Signal(s)
	}
}
