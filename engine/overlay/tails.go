package overlay

import (
	"github.com/tidwall/btree"

	"lockstep/engine/keyspace"
)

// tails remembers the ranges of keys in which new rows arrive, such as that after a customer's last order.
// The store has no row there, so an insert needs no look-up. Tails affect only speed, never a result.
//
// To find a tail costs several look-ups, and random keys never use it again. So each table pays for that with credit,
// which it earns slowly by look-ups of absent rows, and fast by those that a tail has saved.
type tails struct {
	lows   btree.Map[string, string] // by the end of each tail, which is exclusive
	bytes  int
	credit map[[keyspace.PrefixBytes]byte]int // by table
}

// These amounts are credit.
const (
	creditForLookup = 1
	creditForSaving = 16
	tailPrice       = 64
	deletionPrice   = 1 // a search may have to pass the deleted key, and pays again if it does
	maxCredit       = 64 * tailPrice
)

const (
	tailBytes         = 64 // besides its keys
	cacheToTailsRatio = 64 // of their limits on memory
)

// containing returns the end of the tail that has a key. Tails may overlap, and written shortens only the one with
// the next end. So a tail is true only from the end of the previous one on, and none may be forgotten alone.
func (t *tails) containing(key []byte) (high string, found bool) {
	if t.lows.Len() == 0 {
		return "", false
	}
	t.lows.Ascend(keyTextOf(key), func(end, low string) bool {
		if end == string(key) {
			return true
		}
		high, found = end, low <= string(key)
		return false
	})
	return high, found
}

// written notes that the store is about to have a key. Its tail keeps only the part after it.
func (t *tails) written(key []byte) {
	if high, found := t.containing(key); found {
		t.set(string(key)+"\x00", high)
	}
}

// deleted delays the next search in a table, so that compactions can remove its deleted keys first.
func (t *tails) deleted(key []byte) { t.earn(key, -deletionPrice) }

// trim forgets all tails if they have too much memory for the limit of the cache.
func (t *tails) trim(cacheLimit int) {
	if t.bytes >= cacheLimit/cacheToTailsRatio {
		*t = tails{credit: t.credit}
	}
}

func (t *tails) set(low, high string) {
	if before, replaced := t.lows.Set(high, low); replaced {
		t.bytes += len(low) - len(before)
	} else {
		t.bytes += tailBytes + len(low) + len(high)
	}
}

// earn changes the credit of a key's table, and returns it.
func (t *tails) earn(key []byte, amount int) int {
	if t.credit == nil {
		t.credit = map[[keyspace.PrefixBytes]byte]int{}
	}
	table := [keyspace.PrefixBytes]byte(key)
	credit := min(t.credit[table]+amount, maxCredit)
	t.credit[table] = credit
	return credit
}

// readStored returns a row that is not in the cache. It is valid until the next call.
func (o *Overlay) readStored(key []byte) (row []byte, exists bool, err error) {
	if o.fork != nil { // several run at once
		return o.rows.Get(key, o.buf[:0])
	}
	if _, found := o.tails.containing(key); found {
		o.tails.earn(key, creditForSaving)
		return nil, false, nil
	}
	row, exists, err = o.rows.Get(key, o.buf[:0])
	if exists || err != nil {
		return row, exists, err
	}
	limit := o.limit()
	if limit == 0 || o.tails.earn(key, creditForLookup) < tailPrice || isCommitting(o.store) {
		return nil, false, nil
	}
	o.tails.trim(limit)
	return nil, false, o.findTail(key)
}

// isCommitting reports whether a search would have to wait for a commit.
func isCommitting(r keyspace.Reader) bool {
	async, ok := r.(interface{ IsCommitting() bool })
	return ok && async.IsCommitting()
}

// findTail remembers the range from an absent key to the next row of its table.
func (o *Overlay) findTail(key []byte) error {
	tableEnd := keyspace.PrefixEnd(key[:keyspace.PrefixBytes])
	it := o.store.NewIter(key, tableEnd) // o.rows might miss the rows of a running commit
	high := string(tableEnd)
	if it.First() {
		high = string(it.Key())
	}
	o.tails.earn(key, -tailPrice-deletionPrice*it.Skipped())
	if err := keyspace.Close(it, it.Err()); err != nil {
		return err
	}
	o.tails.set(string(key), high)
	return nil
}
