package former

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
)

const (
	self      = 1
	unlimited = math.MaxInt
	skipped   = 1_000_000 // revisions and epochs, by a rebuild
)

// entries is a set of committed entries, with a bit for each.
type entries uint64

type history struct {
	entries entries
	outvote.Timeline
}

// files is what the disk has of a replica. Its state lags behind its log, as after a crash.
type files struct {
	Replica
	state     entries
	committed history
}

// world is one node and its group. It knows which entries each of them really has.
type world struct {
	t     *testing.T
	story []string
	used  map[Rule]bool

	latest         catalog.Catalog
	group, lagging history // lagging lacks the last entry
	kept           map[uint64]uint64
	tookOver       bool
	deleted        bool

	local     catalog.Catalog
	ledger    Ledger
	disk      []files
	discarded []string
	stepsLeft int
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, used: map[Rule]bool{}, kept: map[uint64]uint64{}}
	w.latest = catalog.Catalog{Nodes: []catalog.Node{{ID: self}}, Groups: []catalog.Group{{Name: "bank", Shard: 7}}}
	w.replace()
	w.local = w.latest
	w.work(unlimited)
	return w
}

func (w *world) fork(event string) *world {
	next := *w
	next.story = append(slices.Clip(w.story), event)
	next.disk = slices.Clone(w.disk)
	return &next
}

func (w *world) fail(format string, args ...any) {
	w.t.Fatalf("%s: %s\nledger: %+v\ndisk: %+v", strings.Join(w.story, ", "), fmt.Sprintf(format, args...), w.ledger, w.disk)
}

// assigned returns the replica that the node should run, if any.
func (w *world) assigned() datadir.ReplicaID {
	if len(w.latest.AllReplicas) == 0 {
		return datadir.ReplicaID{}
	}
	return datadir.ReplicaID{Shard: w.latest.Groups[0].Shard, Replica: w.latest.AllReplicas[0].ID}
}

func (w *world) filesOf(r datadir.ReplicaID) *files {
	for i := range w.disk {
		if w.disk[i].ID == r {
			return &w.disk[i]
		}
	}
	return nil
}

func (w *world) commit() {
	w.lagging = w.group
	w.group.entries |= 1 << len(w.story)
	w.group.Revision++
	if running := w.filesOf(w.assigned()); running != nil {
		running.committed = w.group
	}
}

func (w *world) loseEntry() *world {
	w.group = w.lagging
	return w
}

func (w *world) beginReign(epochs, first uint64) {
	reign := outvote.Reign{Epoch: epochs, First: first}
	if n := len(w.group.Reigns); n > 0 {
		reign.Epoch += w.group.Reigns[n-1].Epoch
	}
	w.group.Reigns = append(slices.Clip(w.group.Reigns), reign)
}

// moveAway also lets a new primary write, so that the group reuses the revision of an entry that it has lost.
func (w *world) moveAway() {
	w.group.Revision++
	w.beginReign(1, w.group.Revision)
	w.latest.Revision++
	w.latest.AllReplicas = nil
}

func (w *world) replace() {
	w.moveAway()
	w.latest.AllReplicas = []catalog.Replica{{Group: "bank", Node: self, ID: w.latest.Revision, Kind: catalog.KindData}}
}

func (w *world) diverge() {
	if running := w.filesOf(w.assigned()); running != nil {
		running.Diverged = true
	}
	w.replace()
}

func (w *world) rebuild() {
	g := w.latest.Groups[0]
	formers := []uint64{g.Shard}
	if g.Origin != nil {
		formers = slices.Concat(g.Origin.Formers, formers)
	}
	w.kept = maps.Clone(w.kept)
	w.kept[g.Shard] = w.group.Revision
	w.latest.KeptAtMost = w.kept
	w.latest.Groups = []catalog.Group{{Name: g.Name, Shard: g.Shard + 1, Origin: &catalog.Origin{Shard: g.Shard, Formers: formers}}}
	w.beginReign(skipped, 0)
	w.group.Revision += skipped
	w.replace()
}

func (w *world) failOver(toThisSite bool) {
	w.rebuild()
	w.latest.Sites.Era++
	w.latest.Incarnation++
	w.tookOver = toThisSite
}

func (w *world) endGroup() {
	w.moveAway()
	w.latest.Groups = nil
	w.group = history{}
}

func (w *world) deleteGroup() {
	w.endGroup()
	w.deleted = true
}

func (w *world) forgetGroup() {
	w.endGroup()
	w.latest.Incarnation++
}

func (w *world) discardAll() {
	for _, c := range w.offered() {
		w.discarded = append(slices.Clip(w.discarded), c.ID())
		w.ledger = w.ledger.WithDropping(c.ID())
	}
}

// onDisk returns the entries that a replica's files still have.
func (d files) onDisk() (has entries) {
	if d.Place == Filled || d.Aside || d.Quarantined {
		has |= d.state
	}
	if d.HasLog {
		has |= d.committed.entries
	}
	return has
}

func (w *world) isListed(r datadir.ReplicaID) bool {
	return w.ledger.ListsAside(r) || w.ledger.quarantines(r)
}

// checkRemoval checks the invariant for the entries that a step has deleted.
func (w *world) checkRemoval(f Facts, step Step, gone entries) {
	byDiscard := slices.Contains(w.discarded, f.Discard)
	byDeletion := w.deleted && !w.isListed(step.To)
	if gone&^w.group.entries != 0 && !byDiscard && !byDeletion {
		w.fail("%q loses entries, because %s", step, step.Rule)
	}
	if step.To == w.assigned() {
		w.fail("%q hits the present replica", step)
	}
	w.used[step.Rule] = true
}

// checkSettled checks that salvage offers all that the group lacks, and that nothing else piles up.
func (w *world) checkSettled() {
	if len(w.ledger.In(Doubted, Spare, Dropping)) > 0 {
		w.fail("the ledger still waits")
	}
	for _, d := range w.disk {
		switch {
		case d.ID == w.assigned():
		case d.Place != Missing || d.HasLog:
			w.fail("%v is still in its place", d.ID)
		case d.Aside && d.LogTaken:
			w.fail("%v is listed again, although its state has all of its log", d.ID)
		case d.onDisk()&^w.group.entries != 0 && !w.isListed(d.ID):
			w.fail("%v has more than its group, and isn't listed", d.ID)
		}
	}
}
