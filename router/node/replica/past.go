package replica

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router"
)

// ViewAt returns the state at a revision. Today's access rules apply to it.
func (c *Replica) ViewAt(who access.Who, revision uint64, poll func() error) (router.View, error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	present := v.Compiled()
	if err := v.Rewind(revision, poll); err != nil {
		defer v.Close()
		return nil, rewindProblem(err, revision, v.Position().Revision)
	}
	shown := c.viewFor(who, v)
	if present != v.Compiled() {
		shown.laterSchema = present
	}
	return shown, nil
}

// guardReplaced refuses a procedure that was changed or removed since the view's revision, unless the
// caller may read everything. A role permits today's procedure, and the earlier one may show more.
func (v *View) guardReplaced(name string) *program.Refusal {
	if name == "" || v.laterSchema == nil || v.Rules == nil || v.Rules.SeesAll(v.Who, v.Now().UnixMilli(), "") ||
		procedureText(v.Compiled(), name) == procedureText(v.laterSchema, name) {
		return nil
	}
	return forbidden(&program.Abort{Code: access.Code, Step: access.Step,
		Message: fmt.Sprintf("at_revision: %s has changed since revision %d, and %s may not call its earlier version: use a later revision", name, v.Revision(), v.Who.Name)})
}

func procedureText(c *program.Compiled, name string) string {
	if _, ok := c.Procedure(name); !ok {
		return ""
	}
	return string(c.Doc.Cursor(nil).Field("procedures").Field(name).Node.AppendCanonical(nil))
}

// PinnedView is like ViewAt, but only for table streams. It keeps the snapshot for the next one.
func (c *Replica) PinnedView(who access.Who, revision uint64, poll func() error) (router.View, error) {
	v, err := c.State.PinnedView(revision, poll)
	if err != nil {
		return nil, rewindProblem(err, revision, c.State.Position().Revision)
	}
	return c.viewFor(who, v), nil
}

func rewindProblem(err error, revision, present uint64) error {
	switch compacted, tooOld := errors.AsType[*engine.CompactedError](err); {
	case tooOld:
		return &router.Problem{Code: "compacted", Revision: compacted.Earliest,
			Detail: fmt.Sprintf("at_revision: revision %d is no longer kept; the earliest available revision is %d", revision, compacted.Earliest)}
	case errors.Is(err, engine.ErrNeverHad):
		return router.UnknownPastRevision(revision, present)
	case errors.Is(err, engine.ErrNoHistory):
		return &router.Problem{Code: "not_implemented",
			Detail: fmt.Sprintf("at_revision: %v yet: upgrade all nodes, then run `lockstep cluster format %d`", err, engine.FormatHistory)}
	case errors.Is(err, partition.ErrPastBusy):
		return &router.Problem{Code: "overloaded", Detail: "at_revision: " + err.Error() + ": try again later"}
	}
	return err
}
