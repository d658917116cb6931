package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// ErrTakenOver reports that another run has begun. Two at once could stop two nodes.
var ErrTakenOver = errors.New("another lockstep cluster restart has taken over")

// ErrCancelled reports that somebody has removed this run's marks.
var ErrCancelled = errors.New("this restart was cancelled")

// final marks an error that waiting doesn't cure.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// lateError reports that a step has used up its time.
type lateError struct {
	doing string
	limit time.Duration
	last  error
}

func (e *lateError) Error() string {
	return fmt.Sprintf("%s took more than %v (--step-timeout): %v", e.doing, e.limit, e.last)
}

// Unwrap gives the error its exit code.
func (e *lateError) Unwrap() error { return cli.Exit(cli.ExitUnavailable, e.last) }

func interrupted(doing string) error {
	return cli.Exit(cli.ExitUnavailable, errors.New("interrupted while "+doing))
}

// refused reports whether the cluster has answered no, and so has changed nothing.
func refused(err error) bool {
	_, answered := errors.AsType[*client.Problem](err)
	return answered && cli.ExitCode(err) != cli.ExitUnavailable
}

// until repeats an attempt until it succeeds or is refused. The node that answers may be the one that
// restarts, so a missing answer is a reason to wait.
func (r *Run) until(ctx context.Context, doing string, limit time.Duration, attempt func(context.Context) error) error {
	defer r.Waiting("")
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	for {
		once, cancel := context.WithTimeout(limited, r.AnswerTimeout)
		err := attempt(once)
		cancel()
		_, isFinal := errors.AsType[final](err)
		switch {
		case err == nil:
			return nil
		case isFinal, refused(err):
			return fmt.Errorf("%s: %w", doing, err)
		case last == nil || limited.Err() == nil: // the reason before the end is the more useful one
			last = err
		}
		r.Waiting(doing + ": " + last.Error())
		if cli.Pause(limited, pollEvery) {
			continue
		}
		if ctx.Err() != nil {
			return interrupted(doing)
		}
		return &lateError{doing, limit, last}
	}
}

// await looks at the cluster until lacks returns nil, and returns that view.
func (r *Run) await(ctx context.Context, doing string, limit time.Duration, lacks func(*view) error) (v *view, err error) {
	var missed time.Time // since when a mark of this run is missing
	err = r.until(ctx, doing, limit, func(ctx context.Context) (err error) {
		if v, err = look(ctx, r.Cluster); err != nil {
			return err
		}
		marks, err := marksOf(v.nodes)
		if err != nil {
			return err
		}
		for node, m := range marks {
			// A node that has just started may still show marks that were replaced long ago.
			if m.run != r.id && m != r.found[node] && m.at >= r.began.Unix() {
				return final{fmt.Errorf("%w, and has reached %s", ErrTakenOver, node)}
			}
		}
		for _, n := range v.nodes {
			if _, has := marks[n.Name]; has || r.marks[n.Name].run != r.id {
				continue
			}
			// The node that answers may be behind, so give it time.
			if missed = cmp.Or(missed, v.at); v.at.Sub(missed) > lateness {
				return final{fmt.Errorf("%w: the label %s of %s is gone", ErrCancelled, Label, n.Name)}
			}
			return fmt.Errorf("the label %s of %s is missing", Label, n.Name)
		}
		missed = time.Time{}
		return lacks(v)
	})
	return v, err
}
