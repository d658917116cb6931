package configuration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/access"
	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

// Objects change one by one, so a new schema would meet an old role, consumer or mirror. That can open what
// both configurations keep closed, and the reverse order can too. So a guard first gives such an object an
// interim form that is safe with both. That form differs from its file, so a repeated apply replaces it.

const (
	// spreadWait is how long a guard may take to reach its group or mirror. It covers a failover.
	spreadWait = 30 * time.Second
	pollEvery  = 100 * time.Millisecond
)

// interimMark tells people and later runs that a guard has made a form.
const interimMark = "restricted-by-apply"

// guard keeps an object closed from the first change that concerns it until its own.
type guard struct {
	against []*Change // they come before the object's own change
	// raise stores the interim form, and lower the one that the plan saw.
	raise, lower func(context.Context) error
	raised       bool
}

// earlier returns the changes that are planned so far and match.
func (p *Plan) earlier(match func(*Change) bool) []*Change {
	return slices.DeleteFunc(p.with(statusPlanned), func(c *Change) bool { return !match(c) })
}

// shapes reports whether a change creates a group that a pattern covers, or gives it another schema.
func (c *Change) shapes(pattern string) bool {
	createsGroup := c.Kind == kindGroup && c.was == nil
	return (createsGroup || c.Kind == kindSchema) && access.Covers(pattern, c.Name)
}

// prepare returns when a change can open nothing unintended.
func (p *Plan) prepare(ctx context.Context, next *Change) error {
	for _, c := range p.with(statusPlanned) {
		if c.guard == nil || c.guard.raised || !slices.Contains(c.guard.against, next) {
			continue
		}
		c.guard.raised = true // also after an error, because the outcome may be unknown
		if err := c.guard.raise(ctx); err != nil {
			return c.is.refusal(err)
		}
	}
	if group := next.is.group(); group != "" && next.Kind != kindGroup && p.folder.giveRights() {
		return p.awaitRights(ctx, group)
	}
	return nil
}

// giveRights reports whether applying the objects can change a group's access table.
func (all objects) giveRights() bool {
	for r := range all {
		if r.Kind == kindRole || r.Kind == kindTask {
			return true
		}
	}
	return false
}

// awaitRights waits until a group enforces the catalog's roles. An interrupted run may have stored them.
func (p *Plan) awaitRights(ctx context.Context, group string) error {
	return await(ctx, "the group "+group+" doesn't have the latest roles yet", func() (bool, error) {
		roles, err := command.Decode[struct{ Pending []string }](p.cluster.cl.Roles(ctx))
		return !slices.Contains(roles.Pending, group), err
	})
}

func await(ctx context.Context, otherwise string, reached func() (bool, error)) error {
	deadline := time.Now().Add(spreadWait)
	for {
		if done, err := reached(); done || err != nil {
			return err
		}
		if time.Now().After(deadline) || !sleep.For(ctx, pollEvery) {
			return cli.Exit(cli.ExitUnavailable, errors.New(otherwise+": see lockstep status"))
		}
	}
}

// leftAsPlanned reports whether a failed change has certainly left its object as the plan saw it.
func leftAsPlanned(err error) bool {
	p, answered := errors.AsType[*client.Problem](err)
	return answered && cli.ExitCode(err) == cli.ExitRefused && p.Code != "changed"
}

// retreat lowers the guards against changes that have not happened. It returns an error for each that stays.
func (p *Plan) retreat(ctx context.Context) (left []error) {
	for _, c := range p.Changes {
		if c.guard == nil || !c.guard.raised || c.Status == statusApplied {
			continue
		}
		needed := slices.ContainsFunc(c.guard.against, func(other *Change) bool { return other.touched })
		if needed || c.guard.lower(ctx) != nil {
			left = append(left, fmt.Errorf("the %s may stay restricted until its file is applied: %s", c, c.Meanwhile))
		}
	}
	return left
}
