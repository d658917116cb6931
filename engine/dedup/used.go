package dedup

import (
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
)

// Used remembers the committed ids of a replica for good, also before they are in the store.
//
// An outcome ends, but its id must never commit again. So from format 10 on, each committed id that a
// caller chose leaves its sum (used_runs.go). Other ids cost neither a hash nor a byte.
type Used struct {
	store  keyspace.Reader
	hasher *hasher
	filter *usedFilter

	stored usedState // as of the last Fill
	// tail has the sums that are in no run, with those since the last Fill. It has up to 1 MiB.
	tail []byte
	// cleared means that the next commit deletes all that the store has.
	cleared bool

	id, buf []byte
	origins origins
}

// Load prepares for the ids of a store. The store's outcomes share the work of hashing, and their Index takes the filter to views.
func (u *Used) Load(store keyspace.Reader, outcomes *Outcomes) (err error) {
	*u = Used{store: store, hasher: &outcomes.packed.hasher, filter: &outcomes.Index().used}
	if u.stored, err = loadUsedState(store); err != nil {
		return err
	}
	u.filter.reset(u.stored)
	err = u.stored.scanTail(store, func(page []byte) {
		for sum := range sumsOf(page) {
			u.addToTail(sum)
		}
	})
	if err != nil {
		return err
	}
	return u.Warm()
}

// isChosen reports whether a caller chose an id.
func isChosen(id entry.ID) bool { return id.Key != "" && !entry.IsGenerated(id.Key) }

// count returns the number of ids, with those since the last Fill.
func (u *Used) count() int64 { return u.stored.idsWith(u.tail) }

func (u *Used) sumOf(id entry.ID) idSum {
	u.id = keyspace.AppendID(u.id[:0], id)
	return u.hasher.sumOf(u.id)
}

// Add remembers a committed id, if a caller chose it. The first id keeps its salt, which clients must not be able to foresee.
func (u *Used) Add(id entry.ID, salt uint64) {
	if !isChosen(id) {
		return
	}
	if u.count() == 0 {
		u.stored.salt = salt
		u.filter.reset(u.stored)
	}
	u.addToTail(u.sumOf(id))
}

func (u *Used) addToTail(sum idSum) {
	u.filter.add(sum)
	u.tail = append(u.tail, sum[:]...)
}

// Has reports whether Add has remembered an id.
func (u *Used) Has(id entry.ID) (bool, error) {
	if !isChosen(id) {
		return false, nil
	}
	sum := u.sumOf(id)
	u.origins = u.filter.appendOrigins(u.origins[:0], sum)
	if len(u.origins) == 0 {
		return false, nil
	}
	if u.origins.mayBeInTail(&u.stored) && lists(u.tail, sum) {
		return true, nil
	}
	return u.stored.inRuns(u.store, sum, u.origins, &u.buf)
}

// IsUsed is Has for a snapshot. The index of its replica spares most reads; it may be nil.
func IsUsed(r keyspace.Reader, index *Index, id entry.ID) (found bool, err error) {
	if !isChosen(id) {
		return false, nil
	}
	s, err := loadUsedState(r)
	if err != nil || s.ids == 0 {
		return false, err
	}
	sum := sumOf(keyspace.AppendID(nil, id))
	from := index.usedFilter().originsAt(&s, sum)
	if from.mayBeInTail(&s) {
		err = s.scanTail(r, func(page []byte) { found = found || lists(page, sum) })
	}
	if found || err != nil {
		return found, err
	}
	return s.inRuns(r, sum, from, new([]byte))
}

// Clear forgets all ids.
func (u *Used) Clear() {
	u.stored, u.tail, u.cleared = usedState{}, nil, true
	u.filter.reset(u.stored)
}

// Fill adds the changes to a batch that is about to be committed. The store must have all earlier batches.
func (u *Used) Fill(b keyspace.Batch) (err error) {
	if u.cleared {
		keyspace.DeletePrefix(b, keyspace.UsedKey())
		keyspace.DeletePrefix(b, []byte{keyspace.Used})
		u.cleared = false
	}
	if u.count() == u.stored.ids {
		return nil
	}
	m := merger{usedState: &u.stored, store: u.store, batch: b}
	u.tail, err = m.add(u.tail)
	return err
}

// Warm reads more of the stored ids into the filter. It takes a few milliseconds.
func (u *Used) Warm() error {
	if !u.filter.wantsMore() {
		return nil
	}
	return u.filter.warm(u.store, &u.stored, &u.buf)
}
