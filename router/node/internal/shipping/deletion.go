package shipping

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/value"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

const (
	// savedWait is how long a deletion waits for the backup. It outlasts a change of the writer.
	savedWait = 10 * time.Second
	// A barrier holds the group's writes for deletionHold, even if this node stops. The deletion must end within
	// deletionWait, so that no write comes between the two.
	deletionHold = 2 * time.Minute
	deletionWait = time.Minute
	// barrierRevisions is the least that a barrier adds to its group: it begins, is prepared, and notes that.
	barrierRevisions = 3
)

const anyLossAdvice = "stop the group's writers, or give only drops=allow to accept any loss"

// Across is implemented by across.Service.
type Across interface {
	Run(ctx context.Context, t *driver.Transaction) (*coordinator.Record, error)
	Decide(ctx context.Context, group string, id entry.ID, d driver.Decision) (*coordinator.Record, error)
}

// Deletion is an order to delete a group, with the steps that other parts take.
type Deletion struct {
	Group   string
	Consent api.LossConsent
	// Check refuses a group that is still needed. It overlooks the transaction with the id barrier.
	Check func(ctx context.Context, group, barrier string) error
	// Remove deletes that very group, and no namesake.
	Remove func(context.Context, catalog.Group) (api.Removal, error)
}

// DeleteAfterBackup deletes a group once its backup has all writes, and holds further ones meanwhile.
// If that fails, it goes on only with consent, and its answer says what is lost.
func (s *Service) DeleteAfterBackup(ctx context.Context, d Deletion) (api.Removal, error) {
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return api.Removal{}, err
	}
	cat := s.Catalog.Current()
	g, exists := cat.Group(d.Group)
	if !exists {
		return api.Removal{}, api.UnknownGroup(d.Group)
	}
	if err := d.Check(ctx, g.Name, ""); err != nil {
		return api.Removal{}, err
	}
	backup := s.saverOf(cat, g)
	if backup == nil {
		return d.Remove(ctx, g)
	}

	var lost string
	barrier, err := s.saveLastWrites(ctx, cat, g, backup)
	if err != nil {
		lost, err = s.acceptLoss(ctx, cat, g, backup, err, d.Consent)
	}
	if lost != "" && d.Consent.UpTo != nil {
		barrier = cmp.Or(barrier, newBarrier())
		err = s.holdWritesAt(ctx, cat, g, barrier, *d.Consent.UpTo)
	}
	if barrier.Key != "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, deletionWait)
		defer cancel()
	}
	err = cmp.Or(d.Check(ctx, g.Name, barrier.Key), err) // a transaction may have begun during the wait
	if err != nil {
		s.release(g.Name, barrier)
		return api.Removal{}, err
	}

	r, err := d.Remove(ctx, g)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Code != "outcome_unknown" { // otherwise the deletion may still happen
		s.release(g.Name, barrier)
	}
	r.Lost = lost
	if lost != "" && err == nil {
		s.Self.Log.Warn("a group was deleted without its last backup", "group", g.Name, "lost", lost)
	}
	return r, err
}

// acceptLoss says which writes the backup may lack, or refuses their loss unless the consent covers them.
func (s *Service) acceptLoss(ctx context.Context, cat *catalog.Catalog, g catalog.Group, backup saver, why error, consent api.LossConsent) (string, error) {
	status := s.Monitor.GroupStatus(cat, g)
	revision := max(s.end(ctx, cat, g).Revision, status.Revision)
	lost := "the writes of " + g.Name + backup.lacksFrom(g)
	if revision > 0 {
		lost += fmt.Sprintf(", up to revision %d,", revision)
	}
	lost += " can't reach the backup, because " + why.Error()

	refusal := &api.Problem{Code: "drops_data", Group: g.Name, Dropping: &api.Dropping{Schema: status.SchemaVersion, Revision: revision}}
	switch {
	case consent.Drops != api.ConsentAllow:
		refusal.Detail = "nothing was deleted: " + lost + "; to delete the group without them, give drops=allow. " +
			"A command line or client before version 0.2.0 can't send that: upgrade it"
	case consent.UpTo != nil && revision > *consent.UpTo:
		refusal.Detail = fmt.Sprintf("nothing was deleted, because your consent ends at revision %d: %s; %s", *consent.UpTo, lost, anyLossAdvice)
	default:
		return lost, nil
	}
	return "", refusal
}

// saveLastWrites returns the id of a barrier that may stand, also after an error.
func (s *Service) saveLastWrites(ctx context.Context, cat *catalog.Catalog, g catalog.Group, backup saver) (barrier entry.ID, err error) {
	// This comes first, so that a backup that fails or lags holds up no write.
	if err := s.awaitSaved(ctx, cat, g, backup); err != nil {
		return barrier, err
	}
	barrier = newBarrier()
	if err := s.holdWrites(ctx, cat, g, barrier); err != nil {
		return barrier, err
	}
	return barrier, s.awaitSaved(ctx, cat, g, backup)
}

// awaitSaved waits until the backup has all that a group has acknowledged so far.
func (s *Service) awaitSaved(ctx context.Context, cat *catalog.Catalog, g catalog.Group, backup saver) error {
	ctx, cancel := context.WithTimeout(ctx, savedWait)
	defer cancel()
	end := s.end(ctx, cat, g)
	for end.Error != "" { // it may be electing a primary
		process.Sleep(ctx, writerPoll)
		if ctx.Err() != nil || s.Monitor.GroupStatus(cat, g).Status == api.HealthNoQuorum {
			return errors.New(end.Error)
		}
		end = s.end(ctx, cat, g)
	}
	return backup.save(ctx, end)
}

func newBarrier() entry.ID { return entry.ID{Key: "delete-group-" + rand.Text()} }

// holdWritesAt makes sure that a group acknowledges no write after the last revision whose loss was accepted.
func (s *Service) holdWritesAt(ctx context.Context, cat *catalog.Catalog, g catalog.Group, barrier entry.ID, last uint64) error {
	if s.Monitor.GroupStatus(cat, g).Status == api.HealthNoQuorum { // it acknowledges nothing
		return nil
	}
	err := s.holdWrites(ctx, cat, g, barrier)
	end := s.end(ctx, cat, g)
	switch {
	case err != nil:
	case end.Error != "":
		err = errors.New(end.Error)
	case end.Revision-min(end.Revision, barrierRevisions) > last:
		err = errors.New("the group has had further writes")
	default:
		return nil
	}
	detail := fmt.Sprintf("nothing was deleted, because your consent ends at revision %d, and %v; %s", last, err, anyLossAdvice)
	return &api.Problem{Code: "drops_data", Group: g.Name, Detail: detail}
}

func (s *Service) holdWrites(ctx context.Context, cat *catalog.Catalog, g catalog.Group, id entry.ID) error {
	ctx, cancel := context.WithTimeout(ctx, savedWait)
	defer cancel()
	fingerprint, err := value.Fingerprint([]byte(`{"barrier": true}`))
	if err != nil {
		return err
	}
	r, err := s.Across.Run(ctx, &driver.Transaction{
		Coordinator: g.Name, ID: id, Fingerprint: fingerprint, Hold: deletionHold, Parts: []driver.Part{{Group: g.Name, Barrier: true}},
	})
	status := s.Monitor.GroupStatus(cat, g)
	lacksSchema := status.Primary != "" && status.SchemaVersion == 0
	switch {
	case err != nil && lacksSchema: // it takes no writes
		return nil
	case err != nil:
		return fmt.Errorf("its writes can't be held: %w", err)
	case r.Failure != nil:
		return fmt.Errorf("its writes can't be held: %s", r.Failure.Message)
	case r.Status != coordinator.Prepared:
		return errors.New("its writes can't be held")
	}
	return nil
}

// release ends a barrier, if there is one. Otherwise its deadline does.
func (s *Service) release(group string, barrier entry.ID) {
	if barrier.Key == "" {
		return
	}
	ctx, cancel := context.WithTimeout(s.Self.Ctx, timing.AskWait)
	defer cancel()
	_, _ = s.Across.Decide(ctx, group, barrier, driver.ByCaller(false))
}
