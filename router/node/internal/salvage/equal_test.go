package salvage

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/replica"
)

var withBank = &catalog.Catalog{Groups: []catalog.Group{{Name: "bank", Shard: 2}}}

type ledgerFunc func(equal uint64) error

func (f ledgerFunc) RecordParting(_ string, equal uint64) error { return f(equal) }

// quarantined returns a copy with revisions up to 50, which last agreed with a majority at 45.
func quarantined() *heldCopy {
	h := &heldCopy{LostCopy: reconcile.LostCopy{Group: "bank", Shard: 2, Data: 1, Single: true, Differed: true, Equal: 45}}
	h.all = []*heldCopy{h}
	h.found.Store(&condition{last: 50})
	h.timeline.Store(new(timelineFrom(1, 4, 1)))
	return h
}

// partedAfter30 returns a timeline that differs from that of quarantined after revision 30.
func partedAfter30() outvote.Timeline {
	group := timelineFrom(1, 5, 1)
	group.Reigns[2].SinceMillis = 2
	return group
}

func TestTheGroupConfirmsOrCorrectsEvidence(t *testing.T) {
	for name, tt := range map[string]struct {
		group       outvote.Timeline
		kept        uint64
		isConfirmed bool
	}{
		"only its rows differ":    {timelineFrom(1, 5, 1), 45, true},
		"it was outvoted":         {partedAfter30(), 30, true},
		"it has parted somewhere": {timelineFrom(3, 5, 2), 0, true},
		"the primary lags":        {timelineFrom(1, 2, 1), 45, false},
		"the group has forgotten": {timelineFrom(100, engine.AssignmentsKept, 1), 45, false},
		"no answer":               {outvote.Timeline{}, 45, false},
	} {
		h := quarantined()
		recorded := h.Equal
		s := &Salvager{Ledger: ledgerFunc(func(equal uint64) error {
			recorded = equal
			return nil
		})}
		err := s.confirmEqual(h, tt.group)
		kept, _ := h.kept(&catalog.Catalog{})
		if err != nil || kept != tt.kept || recorded != tt.kept || h.awaitsConfirmation() == tt.isConfirmed {
			t.Errorf("%s: kept %d, recorded %d, awaits %t, error %v", name, kept, recorded, h.awaitsConfirmation(), err)
		}
		var page api.Salvage
		if addConfirmationNote(&page, withBank, h); (len(page.Notes) == 0) != tt.isConfirmed {
			t.Errorf("%s: the notes are %q", name, page.Notes)
		}
	}
}

// idleNode has a catalog that never changes, and no new data.
type idleNode struct {
	Catalog
	Reconciler
}

func (idleNode) Current() *catalog.Catalog { return withBank }

func (idleNode) LostCopies(uint64) ([]reconcile.LostCopy, bool, error) { return nil, true, nil }

func TestACorrectionThatIsNotRecordedIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, full := quarantined(), errors.New("the disk is full")
		h.Dir = "folder"
		var attempts []uint64
		s := &Salvager{Self: nodetest.Process(t), Catalog: idleNode{}, Reconciler: idleNode{}, held: h.all}
		s.Ledger = ledgerFunc(func(equal uint64) error {
			if attempts = append(attempts, equal); len(attempts) < 3 {
				return full
			}
			return nil
		})
		err := s.confirmEqual(h, partedAfter30())
		if kept, _ := h.kept(withBank); kept != 30 || !errors.Is(err, full) {
			t.Errorf("kept %d, error %v", kept, err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.Self.Ctx = ctx
		if s.Run(); !slices.Equal(attempts, []uint64{30, 30, 30}) {
			t.Errorf("it has tried to record %v, want two failures and one success", attempts)
		}
	})
}

// remoteGroup is a group without a copy on this node.
type remoteGroup struct {
	Replicas
	timeline outvote.Timeline
}

func (remoteGroup) Get(string) *replica.Replica { return nil }

func (g remoteGroup) TimelineOfPrimary(context.Context, *catalog.Catalog, string, uint64) outvote.Timeline {
	return g.timeline
}

func TestAnOutvotedCopyIsNeverOneSampleTooMany(t *testing.T) {
	for name, tt := range map[string]struct {
		cat           *catalog.Catalog
		group         outvote.Timeline
		goes, isSpare bool
	}{
		"only its rows differ": {withBank, timelineFrom(1, 5, 1), true, true},
		"the group is deleted": {&catalog.Catalog{}, outvote.Timeline{}, true, true},
		"the group is silent":  {withBank, outvote.Timeline{}, false, true},
		"it was outvoted":      {withBank, partedAfter30(), false, false},
	} {
		h, group, cat := quarantined(), remoteGroup{timeline: tt.group}, tt.cat
		h.Redundant = true
		isRecorded := false
		s := &Salvager{held: h.all, Replicas: group, Guard: group, Ledger: ledgerFunc(func(uint64) error {
			isRecorded = true
			return nil
		})}
		if shares := s.sharesHistory(t.Context(), cat, h); shares != tt.goes || h.isSpare(cat) != tt.isSpare {
			t.Errorf("%s: shares the history %t, is a spare %t", name, shares, h.isSpare(cat))
		}
		if s.recordBounds(); isRecorded == tt.isSpare {
			t.Errorf("%s: that a parting is recorded is %t", name, isRecorded)
		}
	}
}

func TestALaterRecoveryLowersWhatAQuarantinedCopyHasKept(t *testing.T) {
	for planned, want := range map[uint64]uint64{40: 40, 60: 45} {
		h := quarantined()
		h.Shard = 7
		if kept, known := h.kept(keeping{revision: planned}.Current()); kept != want || !known {
			t.Errorf("after a recovery at revision %d: got %d, want %d", planned, kept, want)
		}
		h.bound.lower(42)
		if kept, _ := h.kept(keeping{revision: planned}.Current()); kept != min(planned, 42) {
			t.Errorf("after a recovery at revision %d and a parting at 42: got %d", planned, kept)
		}
	}
}

func TestASampleStaysIfARecoveryMayHaveKeptLess(t *testing.T) {
	for name, tt := range map[string]struct {
		found condition
		stays bool
	}{
		"it has more":      {condition{last: 50}, true},
		"it has no more":   {condition{last: 40}, false},
		"it can't be read": {condition{broken: "damaged"}, true},
	} {
		h, isRecorded := quarantined(), false
		h.Shard, h.Redundant = 7, true
		h.found.Store(&tt.found)
		s := &Salvager{held: h.all, Ledger: ledgerFunc(func(uint64) error {
			isRecorded = true
			return nil
		})}
		h.followRecovery(keeping{revision: 40}.Current())
		s.recordBounds()
		groupIsDeleted := &catalog.Catalog{}
		if isSpare := h.isSpare(groupIsDeleted); isSpare == tt.stays || isRecorded != tt.stays {
			t.Errorf("%s: is a spare %t, is recorded %t", name, isSpare, isRecorded)
		}
		if kept, _ := h.kept(groupIsDeleted); tt.stays && kept != 40 {
			t.Errorf("%s: the list begins after revision %d", name, kept)
		}
		var page api.Salvage
		if addConfirmationNote(&page, keeping{revision: 40}.Current(), h); len(page.Notes) != 1 {
			t.Errorf("%s: the notes are %q, although no timeline was compared", name, page.Notes)
		}
	}
}

// The catalog forgets a recovery's plan with its group.
func TestWhatALaterRecoveryHasKeptOutlastsTheGroup(t *testing.T) {
	for name, aside := range map[string]bool{"quarantined": false, "outvoted": true} {
		h := quarantined()
		h.Shard, h.Aside, h.Dir = 7, aside, "folder"
		h.isConfirmed.Store(true)
		recorded := h.Equal
		s := &Salvager{Ledger: ledgerFunc(func(equal uint64) error {
			recorded = equal
			return nil
		})}
		s.examine(t.Context(), keeping{revision: 40}.Current(), h.all)
		s.recordBounds()
		if kept, _ := h.kept(&catalog.Catalog{}); kept != 40 || recorded != 40 {
			t.Errorf("%s: the list begins after revision %d, and %d is recorded", name, kept, recorded)
		}
	}
}
