package process

import "time"

// Go runs f in the background. f must return soon after Ctx ends.
func (p *Process) Go(f func()) { p.work.Go(f) }

// GoUnlessStopping is like Go, but does nothing after Wait was called. Request handlers use it.
func (p *Process) GoUnlessStopping(do func()) (started bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopping {
		p.work.Go(do)
	}
	return !p.stopping
}

// Wait waits for the background work to end after Cancel.
func (p *Process) Wait() {
	p.mu.Lock()
	p.stopping = true
	p.mu.Unlock()
	p.work.Wait()
}

// Fatal records the first error after which the node must stop. Later calls wait until that is done.
func (p *Process) Fatal(err error) {
	// Explain may ask other nodes. Waiting for that in a sync.Once would stop a simulated clock.
	if p.failing.Swap(true) {
		<-p.reported
		return
	}
	defer close(p.reported)
	if p.Explain != nil {
		err = p.Explain(err)
	}
	p.Log.Error("the node stops", "error", err)
	p.failed <- err
	if p.Config.OnFailure != nil {
		p.Config.OnFailure(err)
	}
}

// Failed delivers the fatal error. The caller should report it and exit. Acknowledged transactions
// are safe.
func (p *Process) Failed() <-chan error { return p.failed }

// exitGrace is how long the process has to exit before the log's library panics.
const exitGrace = 5 * time.Second

// LogFailed is Fatal for errors of the log, whose library panics afterwards. It delays that panic,
// so that the process can exit with the right code and the reason as its last line.
func (p *Process) LogFailed(err error) {
	p.Fatal(err)
	select {
	case <-time.After(exitGrace):
	case <-p.Ctx.Done():
	}
}
