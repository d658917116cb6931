package replica

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/partition"
	"lockstep/router"
)

// ViewAt returns the state at a revision. Today's access rules apply to it.
func (c *Replica) ViewAt(who access.Who, revision uint64, poll func() error) (router.View, error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	if err := v.Rewind(revision, poll); err != nil {
		defer v.Close()
		return nil, rewindProblem(err, revision, v.Position().Revision)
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
