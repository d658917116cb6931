package tasks

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// examine performs a check of a run in the background, and reports its result to the machine. The
// machine needs none if the command has ended.
func (r *Runner) examine(run uint64, check func(context.Context) string, report func(now time.Time, how string)) {
	if p := r.runOf(run); p != nil {
		r.effect(func() {
			how := check(p.checks)
			r.send(func(now time.Time) { report(now, how) })
		})
	}
}

// probe runs a health check. It returns the failure, or "".
func (r *Runner) probe(ctx context.Context, p *Probe) string {
	d := p.Held.Definition
	if d.Health.HTTP == "" {
		out := &output{now: time.Now}
		how := r.checkCommand(ctx, &p.Held, p.Setup, d.Health.Run, p.Timeout, out.open(0, r.maskOf(d, p.Setup)))
		if lines := out.last(); how != "" && len(lines) > 0 {
			return r.quoteCheck(&p.Held, how, lines[len(lines)-1].Text)
		}
		return how
	}
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.Health.HTTP, nil)
	if err != nil {
		return err.Error()
	}
	req.Header.Set("User-Agent", "lockstep")
	how, unquoted := ask(r.checks, req, 200, 399, r.maskOf(d, p.Setup))
	if how != unquoted {
		return r.quoteCheck(&p.Held, unquoted, how)
	}
	return how
}

// quoteCheck puts what a failed health check or webhook has said into the output, and returns the failure with a hint.
// Callers who may not read the output see the failure, and the text may have the task's variables.
func (r *Runner) quoteCheck(h *Held, how, said string) string {
	out := r.openOutput(h, nil) // said is masked already
	defer out.close()
	source := "health check: "
	if h.Definition.Webhook != "" {
		source = "webhook: "
	}
	out.quoteCheck(source + said)
	return how + " (the task's output has more)"
}

// verify runs the last step of a trial. Its output joins that of the command. The result doesn't quote it,
// because callers who may not read the output see the result.
func (r *Runner) verify(ctx context.Context, v *Verify) string {
	d := v.Held.Definition
	out := r.openOutput(&v.Held, r.maskOf(d, v.Setup))
	out.note("verify is started: " + strings.Join(d.Verify, " "))
	how := r.checkCommand(ctx, &v.Held, v.Setup, d.Verify, v.Timeout, out)
	out.close()
	if how == "" {
		out.note("verify has passed")
	} else {
		out.note("verify has failed")
	}
	return how
}

// checkCommand runs a command to its end. It returns the failure, or "".
func (r *Runner) checkCommand(ctx context.Context, h *Held, s Setup, words []string, timeout time.Duration, out io.Writer) string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l, err := r.launchOf(h, s, words)
	if err != nil {
		return err.Error()
	}
	l.output = out
	exited := make(chan string, 1)
	k, err := l.start(func(int) {}, func(how string) { exited <- how })
	if err != nil {
		return err.Error()
	}
	select {
	case how := <-exited:
		return how
	case <-ctx.Done():
		k.send(keepKill)
		k.awaitKill()
		<-exited
		return fmt.Sprintf("the check took longer than %v", timeout)
	}
}
