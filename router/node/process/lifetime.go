package process

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"lockstep/engine/store"
	"lockstep/txlog"
)

// GoUnlessStopping does something beside a request, unless the node stops.
func (p *Process) GoUnlessStopping(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopping {
		p.work.Go(do)
	}
}

// NewSession draws the number under which a copy's router gives ids while the copy is
// open, or by which a run of the node is known. No two ever share one.
func NewSession() uint64 {
	for {
		var raw [8]byte
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
		if s := binary.BigEndian.Uint64(raw[:]); s != 0 {
			return s
		}
	}
}

// Fatal notes the first error after which the node must stop.
func (p *Process) Fatal(err error) {
	if errors.Is(err, store.ErrCorrupt) {
		err = fmt.Errorf("%w. %s", err, txlog.ReplaceNode)
	}
	p.failOnce.Do(func() {
		p.Log.Error("the node stops", "error", err)
		p.failed <- err
	})
}

// LogFailed is fatal for errors of the log. Its library panics after them: before that, the process
// has time to end by itself, with the reason as its last line and the exit code that is due.
func (p *Process) LogFailed(err error) {
	p.Fatal(err)
	select {
	case <-time.After(lastWords):
	case <-p.Ctx.Done():
	}
}

// Failed yields the error after which the node can't go on; the process should
// say so and end. What was acknowledged is safe.
func (p *Process) Failed() <-chan error { return p.failed }

func (p *Process) Halted(step string) bool {
	return p.Config.Overrides.Halt != nil && p.Config.Overrides.Halt(step)
}
