package command

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// runLogEvery is the time between progress lines if standard error is no terminal.
const runLogEvery = 10 * time.Second

// Unrepeated is the error of a command that has left rows alone because its run had finished. A job that is meant
// to repeat must not take that for success. waiting says which rows a new run would find.
func Unrepeated(finished *client.OverProgress, waiting string) error {
	return fmt.Errorf("nothing was changed: run %d finished at %s, and %s\n"+
		"Add --again to start a new run, which also takes the rows that the last one has handled",
		finished.Run, finished.Time.Format(time.RFC3339), waiting)
}

// Batches has the flags of a command that goes through a table in batches, whose cursor the group records.
type Batches struct {
	Rows                               int
	SkipFailed, Again, Restart, Status bool

	most int // the limit of Rows
}

// AddFlags adds them. failing completes "skip rows".
func (r *Batches) AddFlags(f *pflag.FlagSet, rows, most int, failing string) {
	r.most = most
	f.IntVar(&r.Rows, "batch", rows, "at most `N` rows in one transaction")
	f.BoolVar(&r.SkipFailed, "skip-failed", false, "skip rows "+failing+", and list them on standard error")
	f.BoolVar(&r.Again, "again", false, "start a new run if the last one has finished")
	f.BoolVar(&r.Restart, "restart", false, "start at the first row even if the last run is unfinished")
	f.BoolVar(&r.Status, "status", false, "only check the params and show the progress")
}

// Check refuses wrong flags.
func (r *Batches) Check() error {
	switch {
	case r.Rows < 1 || r.Rows > r.most:
		return cli.Usagef("--batch is a number from 1 to %d", r.most)
	case r.Status && (r.Again || r.Restart || r.SkipFailed):
		return cli.Usagef("--status runs nothing: leave out --again, --restart and --skip-failed")
	}
	return nil
}

// Number returns the run that the flags ask for: the latest one, or the next.
func (r *Batches) Number(latest *client.OverProgress) int64 {
	ended := latest.Done || latest.Abandoned
	if latest.Run == 0 || r.Restart || ended && r.Again {
		return latest.Run + 1
	}
	return latest.Run
}

// Stopped adds to an error how its run continues. That replaces the usual next step, which would start another run.
func (r *Batches) Stopped(number int64, err error) error {
	advice := "Repeat the command to continue."
	switch {
	case r.Restart:
		advice = fmt.Sprintf("If --status shows run %d, repeat the command without --restart to continue.", number)
	case r.Again:
		advice = fmt.Sprintf("Repeat the command to continue, unless --status shows that run %d has finished.", number)
	}
	return fmt.Errorf("%w\n%s%s", err, firstStep(err), advice)
}

// firstStep says what must happen before a repetition can help. It is empty if the error may pass by itself.
func firstStep(err error) string {
	p, refused := errors.AsType[*client.Problem](err)
	switch {
	case !refused, p.Retryable, p.Outcome == client.Unknown, p.Status >= http.StatusInternalServerError, isBlocked(err):
		return ""
	case p.Code == "forbidden":
		return "The run needs that right, and --skip-failed never skips a forbidden row. First get the right from an admin, or use a token that has it.\n"
	case p.Code == "unauthenticated":
		return "First get a valid token.\n"
	}
	return "First remove that cause, or the run stops there again.\n"
}

// Work is what differs between the kinds of runs.
type Work struct {
	Send     func(context.Context) (*client.OverProgress, error) // one batch
	Progress func(rows int64) string                             // called by another goroutine
	Failure  func(client.FailedRow) string
	Fix      string // what may be wrong, besides a failed row
	Rows     int64  // that the run has passed before
	// Patience is how long batches are repeated that other transactions keep from their rows.
	Patience time.Duration
}

// Run sends batches until the run ends. It returns the last known progress, also with an error.
func (r *Batches) Run(ctx context.Context, a *cli.App, w Work) (last *client.OverProgress, err error) {
	var rows atomic.Int64
	rows.Store(w.Rows)
	text := func() string { return w.Progress(rows.Load()) }
	stop := a.Progress(text)
	defer func() { stop() }()
	say := func(words ...any) {
		stop()
		fmt.Fprintln(a.Err, words...)
		stop = a.Progress(text)
	}
	var blocked time.Time // since when
	for logged := time.Now(); ctx.Err() == nil; {
		// Ctrl-C waits for the answer, which may list skipped rows.
		p, err := w.Send(context.WithoutCancel(ctx))
		if w.Patience > 0 && isBlocked(err) && (blocked.IsZero() || time.Since(blocked) < w.Patience) {
			if blocked.IsZero() {
				blocked = time.Now()
				say("waiting for other transactions:", cli.Plain(err.Error()))
			}
			cli.Pause(ctx, blockedPause)
			continue
		}
		if err != nil {
			return last, err
		}
		last, blocked = p, time.Time{}
		rows.Store(p.Called + p.Skipped)
		for _, f := range p.Failed {
			if !r.SkipFailed {
				return p, fmt.Errorf("stopped at %s; fix the row or %s, or add --skip-failed", w.Failure(f), w.Fix)
			}
			say("skipped", cli.Plain(w.Failure(f)))
		}
		if p.Failed = nil; p.Done {
			return p, nil
		}
		if !cli.IsTerminal(a.Err) && time.Since(logged) > runLogEvery {
			fmt.Fprintln(a.Err, text())
			logged = time.Now()
		}
	}
	return last, cli.Exit(cli.ExitUnavailable, errors.New("the run was interrupted"))
}

const blockedPause = 100 * time.Millisecond

func isBlocked(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && !p.Recorded() && (p.Code == "contended" || p.Code == "row_held")
}
