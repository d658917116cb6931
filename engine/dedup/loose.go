package dedup

import (
	"bytes"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
)

// Before format 3, outcomes are loose: each has its own key (keyspace.AppendOutcomeKey). After
// the format is raised, they stay where they are until they expire.

// looseKeyBytes is the length of an outcome's key without its id.
const looseKeyBytes = keyspace.PrefixBytes + sliceBytes

// pendingOutcome is an outcome that is not in the store yet.
type pendingOutcome struct {
	key, value []byte // in the arena
	id         []byte // in the arena, in the form of keyspace.AppendID
}

// looseOutcomes is what a replica keeps in memory about loose outcomes.
type looseOutcomes struct {
	filters keyFilters // tell which keys need no look-up
	pending []pendingOutcome
	byID    map[string]int // id → index in pending, for the first indexed ones
	indexed int
}

// AddLoose is AddPacked for the formats that don't pack. id and encoded must be in the arena.
func (x *Outcomes) AddLoose(o *outcome.Outcome, id, encoded []byte) (size int) {
	l, bucket := &x.loose, x.kept.Bucket()
	x.probe = keyspace.AppendOutcomeKey(x.probe[:0], bucket, sliceOf(o.Revision), o.ID)
	l.pending = append(l.pending, pendingOutcome{key: x.arena.Keep(x.probe), value: encoded, id: id})
	if o.ID.Key != "" {
		l.filters.of(bucket).add(Hash(clientKeyText(o.ID)))
	}
	return x.charge(id, encoded)
}

// FillLoose adds the loose outcomes to a batch that is about to be committed.
func (x *Outcomes) FillLoose(b keyspace.Batch) {
	l := &x.loose
	for i := range l.pending {
		b.Set(l.pending[i].key, l.pending[i].value)
	}
	l.setPending(l.pending[:0])
}

// drop deletes a bucket, also its outcomes that are not committed yet. So what is retained does not
// depend on when commits happen.
func (l *looseOutcomes) drop(b keyspace.Batch, bucket uint32) {
	prefix := keyspace.Prefix(keyspace.Outcomes, bucket)
	keyspace.DeletePrefix(b, prefix)
	l.filters.drop(bucket)
	l.setPending(slices.DeleteFunc(l.pending, func(p pendingOutcome) bool { return bytes.HasPrefix(p.key, prefix) }))
}

func (l *looseOutcomes) setPending(pending []pendingOutcome) {
	l.pending, l.indexed = pending, 0
	clear(l.byID)
}

// findLoose finds an outcome, first among those that are not committed yet.
func (x *Outcomes) findLoose(id entry.ID, revision uint64) (outcome.Outcome, bool, error) {
	l := &x.loose
	buckets, last := x.packed.loose(x.kept.buckets, revision)
	if len(buckets) == 0 || id.Key != "" && !l.mayHaveKey(buckets, clientKeyText(id)) {
		return outcome.Outcome{}, false, nil
	}
	x.probe = keyspace.AppendID(x.probe[:0], id)
	// Pending outcomes are looked up only for repeated ids and for clients' keys, so
	// their index is built on demand.
	for ; l.indexed < len(l.pending); l.indexed++ {
		l.byID[string(l.pending[l.indexed].id)] = l.indexed
	}
	if i, ok := l.byID[string(x.probe)]; ok {
		return decodeOutcome(l.pending[i].value, id)
	}
	return searchLoose(x.store, buckets, last, id, &x.probe)
}

// mayHaveKey reports whether any bucket may have a client's key.
func (l *looseOutcomes) mayHaveKey(buckets []bucket, key string) bool {
	hash := Hash(key)
	for i := len(buckets) - 1; i >= 0; i-- {
		if l.filters.of(buckets[i].id).MayHave(hash) {
			return true
		}
	}
	return false
}

// searchLoose looks an outcome up in the slices of the buckets, newest first. last is the
// highest revision that it can have.
func searchLoose(r keyspace.Reader, buckets []bucket, last uint64, id entry.ID, scratch *[]byte) (outcome.Outcome, bool, error) {
	for i := len(buckets) - 1; i >= 0; i-- {
		b := &buckets[i]
		if b.bytes == 0 { // nothing was recorded, and the bucket may span a million revisions (Retention.Leap)
			last = b.first
			continue
		}
		lowest := sliceOf(b.first)
		for slice := sliceOf(last); ; slice-- {
			*scratch = keyspace.AppendOutcomeKey((*scratch)[:0], b.id, slice, id)
			raw, ok, err := r.Get(*scratch, nil)
			if err != nil {
				return outcome.Outcome{}, false, err
			}
			if ok {
				return decodeOutcome(raw, id)
			}
			if slice <= lowest {
				break
			}
		}
		last = b.first
	}
	return outcome.Outcome{}, false, nil
}

// sliceBits is the binary logarithm of the number of revisions in a slice. The outcomes
// of a bucket are stored slice by slice. So new outcomes are next to recent ones,
// whatever their ids, and compactions leave the older ones alone. A look-up by id tries
// each slice.
const sliceBits = 18

func sliceOf(revision uint64) uint32 { return uint32(revision >> sliceBits) }

// clientKeyText returns a client's key as it is written in the key of an outcome.
func clientKeyText(id entry.ID) string {
	if id.Caller == "" {
		return id.Key
	}
	return id.Key + "\x00" + id.Caller
}
