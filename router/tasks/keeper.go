package tasks

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// orderTime limits a write to a keeper's pipe. The pipe holds hours of orders, so it is full
	// only if the keeper is stopped.
	orderTime = 10 * time.Millisecond
	// killWait is how long a keeper has to kill its command before it is killed itself.
	killWait = 2 * time.Second
	// The pause between rounds of SIGKILL doubles. After 1.3 s, a keeper gives up on processes that hang
	// in the kernel or belong to another user. That must be within killWait, or nobody would hear of them.
	firstKillPause = 10 * time.Millisecond
	killRounds     = 7
)

// Orders from a node to a keeper, one per line. The end of the input means that the node died, and
// the command is killed.
const (
	keepHold = "hold" // renew the lease
	keepTerm = "term" // send SIGTERM to all processes
	keepKill = "kill" // send SIGKILL
)

// Reports from a keeper to its node, one per line: "pid 123", then "exit " and the exit text,
// which is empty for exit code 0. If the first process leaves others behind, "left " has that text earlier.
const (
	keptPID  = "pid "
	keptLeft = "left "
	keptExit = "exit "
)

// NotStarted begins the exit text of a command that could not be started.
const NotStarted = "it can't be started: "

// keeperDied is the exit text if a keeper ends without reporting one.
const keeperDied = "unknown exit status: its keeper was killed"

// Keep is the main function of a keeper process. It runs a command until all its processes have
// ended, reading the node's orders and writing reports. It kills them if the lease is not renewed in
// time. A lease of 0 never expires.
func Keep(argv []string, lease time.Duration, orders io.Reader, reports, output *os.File) {
	// The kernel ties the command to the thread that starts it (Pdeathsig).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	discardSignals() // the node handles the terminal's signals
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = commandEnvironment(os.Environ()), output, output
	tree, err := startTree(cmd)
	if err != nil {
		fmt.Fprintf(reports, "%s%s\n", keptExit, oneLine(fmt.Sprint(NotStarted, argv[0], ": ", cmp.Or(errors.Unwrap(err), err))))
		return
	}
	fmt.Fprintf(reports, "%s%d\n", keptPID, cmd.Process.Pid)
	k := &keeper{tree: tree, lease: lease, told: make(chan string)}
	go k.listen(orders)
	how := k.watch(reports)
	if k.why != "" {
		how = strings.TrimSuffix(k.why+"; "+how, "; ")
	}
	fmt.Fprintf(reports, "%s%s\n", keptExit, oneLine(how))
}

// forCommand disguises a task's variable in its keeper's environment. Under its own name, one such as
// GODEBUG or LD_PRELOAD would act on the keeper, which must be able to kill the command.
const forCommand = ownPrefix + "FOR_COMMAND_"

// commandEnvironment turns a keeper's environment into its command's. The task's variables come last,
// because the last value of a name counts.
func commandEnvironment(keepers []string) []string {
	var shared, own []string
	for _, pair := range keepers {
		if plain, ok := strings.CutPrefix(pair, forCommand); ok {
			own = append(own, plain)
		} else {
			shared = append(shared, pair)
		}
	}
	return append(shared, own...)
}

type keeper struct {
	tree  *tree
	lease time.Duration
	told  chan string
	why   string // set if the keeper killed the command without an order
	kills int
	again <-chan time.Time // the next round of SIGKILL
}

// listen forwards the node's orders and closes the channel at their end.
func (k *keeper) listen(orders io.Reader) {
	lines := bufio.NewScanner(orders)
	for lines.Scan() {
		k.told <- lines.Text()
	}
	close(k.told)
}

// watch follows orders until all processes have ended, and returns the exit text of the first.
func (k *keeper) watch(reports io.Writer) (how string) {
	var out <-chan time.Time
	var timer *time.Timer
	if k.lease > 0 {
		timer = time.NewTimer(k.lease)
		defer timer.Stop()
		out = timer.C
	}
	left, ended := make(chan string, 1), make(chan string, 1)
	go func() { ended <- k.tree.wait(func(how string) { left <- how }) }()
	for told := k.told; ; {
		select {
		case how = <-ended:
			return how
		case how = <-left:
			if k.kills == 0 {
				fmt.Fprintf(reports, "%s%s\n", keptLeft, oneLine(how))
			}
		case <-k.again:
			if k.kills >= killRounds {
				return strings.TrimPrefix(how+"; some of its processes can't be killed", "; ")
			}
			k.kill()
		case <-out:
			k.why = fmt.Sprintf("killed: for %v the node has not confirmed that it reaches a majority of the group", k.lease)
			k.kill()
		case order, alive := <-told:
			switch {
			case !alive:
				k.why, told = "killed: the node has ended", nil
				k.kill()
			case order == keepHold && timer != nil:
				timer.Reset(k.lease)
			case order == keepTerm:
				k.tree.terminate()
			case order == keepKill:
				k.kill()
			}
		}
	}
}

// kill plans another round, because a process may have forked during this one.
func (k *keeper) kill() {
	k.tree.kill()
	k.again = time.After(firstKillPause << min(k.kills, killRounds))
	k.kills++
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// kept is the node's handle on a keeper.
type kept struct {
	cmd   *exec.Cmd
	ended chan struct{} // closed when the keeper has exited

	mu     sync.Mutex
	orders *os.File // nil once the keeper has ended
}

// launch describes a command to start under a keeper.
type launch struct {
	keeper, argv, env []string
	folder            string // the working directory; empty: the node's
	lease             time.Duration
	output            io.Writer
	// left is called if the first process leaves others behind. Without it, they are killed at once.
	left func(how string)
}

// start starts the keeper. A goroutine calls started when the command runs, and exited after the keeper
// has exited and all output is written.
func (l *launch) start(started func(pid int), exited func(how string)) (*kept, error) {
	cmd := exec.Command(l.keeper[0], slices.Concat(l.keeper[1:], []string{l.lease.String()}, l.argv)...)
	cmd.Args[0] = os.Args[0] // the name in process listings
	mark := ownPrefix + "KEEPER=" + rand.Text()
	cmd.Env, cmd.Dir, cmd.Stderr = append(slices.Clip(l.env), mark), l.folder, l.output
	cmd.SysProcAttr = keeperAttributes()
	cmd.WaitDelay = killWait
	taken, orders, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer taken.Close()
	cmd.Stdin = taken
	reports, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(err, orders.Close())
	}
	k := &kept{cmd: cmd, orders: orders, ended: make(chan struct{})}
	go func() {
		exit, reported := keeperDied, false
		for lines := bufio.NewScanner(reports); lines.Scan(); {
			if text, ok := strings.CutPrefix(lines.Text(), keptPID); ok {
				pid, _ := strconv.Atoi(text)
				started(pid)
			} else if how, ok := strings.CutPrefix(lines.Text(), keptExit); ok {
				exit, reported = how, true
			} else if how, ok := strings.CutPrefix(lines.Text(), keptLeft); ok && l.left != nil {
				l.left(how)
			} else if ok {
				k.send(keepKill)
			}
		}
		if !reported {
			killMarked(mark)
		}
		_ = cmd.Wait()
		k.mu.Lock()
		_ = k.orders.Close()
		k.orders = nil
		k.mu.Unlock()
		close(k.ended)
		exited(exit)
	}()
	return k, nil
}

// send sends an order. It does not wait for a keeper that is stopped or exiting.
func (k *kept) send(order string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.orders != nil {
		_ = k.orders.SetWriteDeadline(time.Now().Add(orderTime))
		_, _ = io.WriteString(k.orders, order+"\n")
	}
}

// awaitKill kills the keeper if it does not exit in time.
func (k *kept) awaitKill() {
	select {
	case <-time.After(killWait):
		_ = k.cmd.Process.Kill()
	case <-k.ended:
	}
}
