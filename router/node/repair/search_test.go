package repair

import (
	"context"
	"errors"
	"slices"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/router/across/driver"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
)

func TestAnAppliedPartIsNotLost(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{10}}
	r := &coordinator.Record{Parts: []coordinator.Part{{Group: us, PreparedAt: 10}, {PreparedAt: 12}, {Group: us, PreparedAt: 11}}}
	for decided, want := range map[participant.Decided][]uint64{
		{Status: participant.Committed, Parts: 2}: nil,
		{Status: participant.Committed, Parts: 1}: {11},
		{Status: participant.Missing}:             {11}, // the receipt has expired
		{Status: participant.Aborted, Parts: 1}:   {10, 11},
	} {
		var lost []uint64
		for _, p := range in.lostParts(r, decided, 11) {
			lost = append(lost, p.PreparedAt)
		}
		if !slices.Equal(lost, want) {
			t.Errorf("after %+v, lost are %v, want %v", decided, lost, want)
		}
	}
}

// elsewhere is a cluster whose groups are on other nodes. It notes whether it was asked with a pinned context.
type elsewhere struct {
	driver.Groups
	askedPinned bool
}

type pinned struct{}

func (*elsewhere) Pin(ctx context.Context) context.Context {
	return context.WithValue(ctx, pinned{}, true)
}

func (*elsewhere) Serving(string) *replica.Replica { return nil }

func (e *elsewhere) AskGroup(ctx context.Context, _ string, _ remote.Question, _ any) error {
	e.askedPinned = ctx.Value(pinned{}) != nil
	return context.Canceled
}

// A manifest from before a site failover must not be adopted after it.
func TestASearchIsPinnedBeforeItAsks(t *testing.T) {
	e := &elsewhere{}
	rp := &Repairer{Groups: e, Replicas: e, Remote: e, Catalog: &formerMajority{}}
	if _, err := rp.search(t.Context(), nil, "us", inquiry{}); err == nil || !e.askedPinned {
		t.Errorf("it asked with a pinned context: %v, and ended with %v", e.askedPinned, err)
	}
}

// formerMajority answers for the shard 3 of the group us, which the catalog has replaced.
type formerMajority struct{ elsewhere }

func (*formerMajority) AskGroup(_ context.Context, _ string, _ remote.Question, into any) error {
	*into.(*page) = page{Shard: 3, Manifests: [][]byte{[]byte("a commit that us has lost too")}}
	return nil
}

func (*formerMajority) Current() *catalog.Catalog {
	return &catalog.Catalog{Groups: []catalog.Group{{Name: "us", Shard: 1000003}}}
}

func TestASearchTakesNothingFromAFormerMajority(t *testing.T) {
	f := &formerMajority{}
	rp := &Repairer{Groups: f, Replicas: f, Remote: f, Catalog: f}
	if _, err := rp.search(t.Context(), nil, "us", inquiry{}); !errors.Is(err, errFormerCopy) {
		t.Errorf("the search ends with %v", err)
	}
}

// An outvoted copy also names parts that its group has applied: one whose prepare they share, or one that it has got from the group.
func TestAnExpiredReceiptProvesNoOutvotedPartLost(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{8}, Outvoted: true}
	const receiptsSince = 14
	for preparedAt, want := range map[uint64]int{9: 0, 13: 0, 14: 1} {
		r := &coordinator.Record{Parts: []coordinator.Part{{Group: us, PreparedAt: preparedAt}}}
		if lost := in.lostParts(r, participant.Decided{Status: participant.Missing}, receiptsSince); len(lost) != want {
			t.Errorf("of a part with the revision %d, lost are %v, want %d", preparedAt, lost, want)
		}
	}
}

// A copy with both parts was outvoted, and a recovery has then kept the revision 12. If the two searches listed
// different parts, they would be two losses, and the second part would be applied twice.
func TestARecoveryListsAllPartsThatWereOutvoted(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	r := &coordinator.Record{Parts: []coordinator.Part{{Group: us, PreparedAt: 11}, {Group: us, PreparedAt: 13}}}
	for _, in := range []inquiry{{Group: us, Kept: []uint64{10}, Outvoted: true}, {Group: us, Kept: []uint64{12}}} {
		if lost := in.lostParts(r, participant.Decided{Status: participant.Missing}, 1); len(lost) != 2 {
			t.Errorf("%+v finds only %v", in, lost)
		}
	}
}

// memory is a group's first revision with a receipt, and the revision of a loss that it has listed.
type memory struct{ since, reported uint64 }

func (m memory) ReceiptsSince() uint64                        { return m.since }
func (m memory) WasReported(l participant.Loss) (bool, error) { return l.Revision == m.reported, nil }

// That search is repeated when the receipts no longer tell about the first part.
func TestARepeatedSearchListsNoPartAgain(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{12}}
	r := &coordinator.Record{Parts: []coordinator.Part{{Group: us, PreparedAt: 11}, {Group: us, PreparedAt: 13}}}
	for group, want := range map[memory]int{{since: 12, reported: 11}: 0, {since: 12}: 1} {
		lost, err := in.unlistedParts(group, r, participant.Decided{Status: participant.Missing})
		if err != nil || len(lost) != want {
			t.Errorf("with %+v, it lists %v (%v), want %d parts", group, lost, err, want)
		}
	}
}
