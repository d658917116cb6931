package tasks

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// process is a task's running command.
type process struct {
	*kept                     // nil for a mirror, which ends with checks
	folder    string          // of its deployed program
	checks    context.Context // of its probes and its verify command, which end with it
	endChecks context.CancelFunc
}

func (r *Runner) runOf(run uint64) *process {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs[run]
}

// Folders returns the folders of the deployed programs whose commands have not ended.
func (r *Runner) Folders() (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.runs {
		if p.folder != "" {
			out = append(out, p.folder)
		}
	}
	return out
}

// launchOf describes the start of one of a task's commands.
func (r *Runner) launchOf(h *Held, s Setup, words []string) (launch, error) {
	argv, err := r.command(h.Definition, s, words)
	return launch{keeper: r.cfg.Keeper, argv: argv, env: r.environment(h, s), folder: s.Folder}, err
}

func (r *Runner) start(s *Start) {
	h := &s.Held
	exited := func(how string) {
		r.send(func(now time.Time) { r.machine.Exited(now, s.Run, how) })
	}
	// Report failures from another goroutine, because the loop must not wait for its own queue.
	failed := func(how string) { r.effect(func() { exited(how) }) }
	what, l := "the mirror", launch{}
	var err error
	if h.Definition.Mirror == nil {
		what = strings.Join(h.Definition.Run, " ")
		if l, err = r.launchOf(h, s.Setup, h.Definition.Run); err != nil {
			failed(err.Error())
			return
		}
	}
	out := r.openOutput(h, r.maskOf(h.Definition, s.Setup))
	out.note(fmt.Sprintf("%s is started on %s, epoch %d, %s", what, r.cfg.Node, h.Epoch, h.Reason))
	p := &process{folder: s.Setup.Folder}
	p.checks, p.endChecks = context.WithCancel(r.ctx)
	l.lease, l.output = r.cfg.Times.Lease, out
	l.left = func(how string) { r.send(func(now time.Time) { r.machine.Left(now, s.Run, how) }) }
	r.doing.Add(1)
	ended := func(how string) {
		defer r.doing.Done()
		out.close()
		out.note("it has ended: " + exitOrZero(how))
		r.cfg.Log.Info("a task's command has ended", "group", h.Group, "task", h.Task, "epoch", h.Epoch, "how", how)
		r.mu.Lock()
		delete(r.runs, s.Run)
		r.mu.Unlock()
		exited(how)
		p.endChecks() // after the exit, which is the better explanation
	}
	if h.Definition.Mirror != nil {
		r.startMirror(s, p, out, ended)
		return
	}
	p.kept, err = l.start(func(pid int) { r.send(func(now time.Time) { r.machine.Started(now, s.Run, pid) }) }, ended)
	if err != nil {
		r.doing.Done()
		out.close()
		p.endChecks()
		failed(fmt.Sprintf("its keeper can't be started: %v", err))
		return
	}
	r.mu.Lock()
	select {
	case <-p.ended: // its cleanup may have run already
	default:
		r.runs[s.Run] = p
	}
	r.mu.Unlock()
	r.cfg.Log.Info("a task's command was started", "group", h.Group, "task", h.Task, "epoch", h.Epoch, "reason", h.Reason)
}

// exitOrZero spells out the empty text of a successful exit.
func exitOrZero(how string) string {
	if how == "" {
		return "exit code 0"
	}
	return how
}

// signal ends a command.
func (r *Runner) signal(s *Signal) {
	p := r.runOf(s.Run)
	if p == nil {
		return
	}
	if p.endChecks(); p.kept == nil {
		return
	}
	if !s.Kill {
		p.send(keepTerm)
		return
	}
	p.send(keepKill)
	r.effect(p.awaitKill)
}

// killAll kills all remaining commands.
func (r *Runner) killAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for run, p := range r.runs {
		if p.kept == nil {
			continue
		}
		p.send(keepKill)
		r.effect(func() {
			p.awaitKill()
			r.cfg.Log.Warn("killed a task's command because it did not stop in time", "run", run)
		})
	}
}
