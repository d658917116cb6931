package tasks

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"
)

// A family is a command with the programs that it starts: a process group, a marked part of one, or
// a job on Windows.

const (
	// familyGrace is the time between asking a family to end and killing it.
	familyGrace = 2 * time.Second
	// familyPoll is how often an ending family is looked at. Only a parent can wait for a process.
	familyPoll = 10 * time.Millisecond
)

// Run runs a command from exec.CommandContext. If it fails or its context ends, Run ends its family
// before it returns. What a successful command leaves behind keeps running.
func (g *Guard) Run(cmd *exec.Cmd) error {
	f := g.prepare(cmd)
	known := make(chan struct{})
	end := sync.OnceFunc(func() {
		<-known
		endFamily(f)
	})
	if _, inherited := cmd.Stdin.(*os.File); cmd.Stdin != nil && !inherited {
		cmd.Stdin = io.MultiReader(emptyAfter(known), cmd.Stdin) // so its work begins only when it is watched
	}
	cmd.WaitDelay = familyGrace
	cmd.Cancel = func() error {
		go end()
		return nil
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	f, err := g.adopt(f, cmd.Process.Pid)
	defer g.release(f)
	if close(known); err != nil {
		return errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	if err = cmd.Wait(); err == nil || errors.Is(err, exec.ErrWaitDelay) { // a child keeps the output open
		return nil
	}
	end()
	return err
}

// emptyAfter is a reader that ends when the channel is closed.
type emptyAfter <-chan struct{}

func (e emptyAfter) Read([]byte) (int, error) {
	<-e
	return 0, io.EOF
}

func endFamily(f family) {
	f.terminate()
	for deadline := time.Now().Add(familyGrace); f.lives(); time.Sleep(familyPoll) {
		if time.Now().After(deadline) {
			f.kill()
			return
		}
	}
}
