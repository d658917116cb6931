package workload

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
)

// tokenRetry is the time until the runner asks again for a token that was pending.
const tokenRetry = 20 * time.Millisecond

// createdCounter is an expression for the counter that tells a task's tokens from those of a namesake.
const createdCounter = "'" + catalog.CreatedCounter + "' + params.name"

// Keys is implemented by auth.Authority.
type Keys interface {
	PublishTaskKey(ctx context.Context) error
	TaskSigner() *callers.Signer
}

// tokenWork says what is under way for tokens.
type tokenWork struct{ publishing, waking atomic.Bool }

// publishKey stores this node's key in the catalog as soon as any task has a role, so that a
// failover doesn't wait for it. Run repeats that after a failure.
func (wl *Runner) publishKey() {
	if !wl.Catalog.Current().Directory().HasTasks() || wl.Keys.TaskSigner() != nil || !wl.tokens.publishing.CompareAndSwap(false, true) {
		return
	}
	wl.Self.Go(func() {
		defer wl.tokens.publishing.Store(false)
		ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.AssignWait)
		defer cancel()
		if err := wl.Keys.PublishTaskKey(ctx); err != nil && wl.Self.Ctx.Err() == nil {
			wl.Self.Log.Warn("this node can't issue tokens for tasks yet; retrying", "reason", err)
		}
		wl.Catalog.Refresh()
	})
}

// token returns the token of a held task, once the group accepts it.
func (wl *Runner) token(h *tasks.Held) (string, error) {
	cat := wl.Catalog.Current()
	row, defined := cat.TaskOf(h.Group, tasks.SlotOf(h.Task))
	if !defined {
		return "", wl.tokenPending("the task was deleted")
	}
	d, task := cat.Directory(), cat.TaskCaller(row, h.Definition.Role)
	if err := d.CheckRole(task); err != nil && (d.On || d.BindsTokens) {
		if h.OnTrial {
			return "", err
		}
		// Another node would do no better. The catalog's next change wakes the runner.
		return "", fmt.Errorf("its token is %w: %w", tasks.ErrPending, err)
	}
	signer, holder := wl.Keys.TaskSigner(), task.Holder(h.Epoch)
	switch {
	case signer == nil:
		return "", wl.tokenPending("the catalog doesn't have this node's key")
	case !wl.accepts(h.Group, holder.Who()):
		return "", wl.tokenPending("the group's log doesn't have the task's role")
	}
	return signer.Sign(holder), nil
}

// accepts reports whether a group's log has all that it needs to admit a holder.
func (wl *Runner) accepts(group string, who access.Who) bool {
	c := wl.Replicas.Get(group)
	if c == nil {
		return false
	}
	if c.State.Position().Access == 0 && wl.Catalog.Current().Directory().Restricts(who) { // a view's position lacks that field
		return false
	}
	v, err := c.State.View()
	if err != nil {
		return false
	}
	defer v.Close()
	lacks, err := v.Lacks(who)
	return err == nil && !lacks && v.Position().Format >= engine.FormatGuards
}

// tokenPending makes the runner ask again soon.
func (wl *Runner) tokenPending(why string) error {
	if wl.tokens.waking.CompareAndSwap(false, true) {
		time.AfterFunc(tokenRetry, func() {
			wl.tokens.waking.Store(false)
			wl.runner.Wake()
		})
	}
	return fmt.Errorf("its token is %w: %s", tasks.ErrPending, why)
}
