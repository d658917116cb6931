package dedup

import (
	"bytes"
	"errors"
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
)

// Outcomes records the outcomes of a replica and finds them by id, also before they are committed.
type Outcomes struct {
	store  keyspace.Reader
	arena  *keyspace.Arena
	kept   *Retention
	packed packer
	loose  looseOutcomes
	probe  []byte
}

// Load prepares for the outcomes of a store. kept must be that store's. Records that are not
// committed yet are kept in the arena.
func (x *Outcomes) Load(store keyspace.Reader, a *keyspace.Arena, kept *Retention) error {
	*x = Outcomes{store: store, arena: a, kept: kept}
	x.loose.byID = map[string]int{}
	x.loose.filters.init(kept.buckets)
	return x.packed.load(store, a)
}

// AddPacked records an outcome in the present bucket and returns the bytes that it counts for. id has
// the form of keyspace.AppendID, and encoded that of Outcome.Append.
func (x *Outcomes) AddPacked(b keyspace.Batch, revision uint64, id, encoded []byte) (size int) {
	if x.packed.open == 0 {
		x.packed.begin(x.kept.buckets, revision)
	}
	x.packed.add(b, x.kept.Bucket(), id, encoded)
	return x.charge(id, encoded)
}

// charge counts a packed outcome like a loose one. With its index entry it has about that size.
func (x *Outcomes) charge(id, encoded []byte) int {
	size := looseKeyBytes + len(id) + len(encoded)
	x.kept.Charge(size)
	return size
}

// EndEntry closes the record of packed outcomes, so that commits don't affect what is stored.
func (x *Outcomes) EndEntry(b keyspace.Batch) { x.packed.closeRecord(b) }

// FillPacked completes the packed outcomes of a batch that is about to be committed.
func (x *Outcomes) FillPacked(b keyspace.Batch) { x.packed.fill(b) }

// Drop deletes the outcomes of a bucket that Retention.Roll has returned.
func (x *Outcomes) Drop(b keyspace.Batch, bucket uint32) {
	x.loose.drop(b, bucket)
	x.packed.drop(b, bucket)
}

// Warm reads more of the stored keys into the filters. It takes a few milliseconds.
func (x *Outcomes) Warm() error {
	return errors.Join(x.loose.filters.warm(x.store), x.packed.filter.warm(x.store, x.packed.oldest()))
}

// Index returns the index for FindStored.
func (x *Outcomes) Index() *Index { return x.packed.index }

// Find returns the outcome of an id. revision is the present one.
func (x *Outcomes) Find(id entry.ID, revision uint64) (outcome.Outcome, bool, error) {
	x.probe = keyspace.AppendID(x.probe[:0], id)
	encoded, err := x.packed.find(x.probe)
	if err != nil {
		return outcome.Outcome{}, false, err
	}
	if encoded != nil {
		return decodeOutcome(encoded, id)
	}
	return x.findLoose(id, revision)
}

// FindStored returns the outcome of an id in a snapshot, whose retention and revision are given.
// Without an index, it reads all of the latest outcomes.
func FindStored(r keyspace.Reader, kept *Retention, revision uint64, index *Index, id entry.ID) (outcome.Outcome, bool, error) {
	s, err := loadPackedState(r)
	if err != nil {
		return outcome.Outcome{}, false, err
	}
	key := keyspace.AppendID(nil, id)
	encoded, err := s.findStored(r, index, key)
	if err != nil {
		return outcome.Outcome{}, false, err
	}
	if encoded != nil {
		return decodeOutcome(encoded, id)
	}
	buckets, last := s.loose(kept.buckets, revision)
	return searchLoose(r, buckets, last, id, &key)
}

// decodeOutcome returns an outcome that refers neither to its encoding nor to the id's key.
func decodeOutcome(encoded []byte, id entry.ID) (outcome.Outcome, bool, error) {
	id.Key = strings.Clone(id.Key)
	o, _, err := outcome.Decode(bytes.Clone(encoded), id)
	return o, err == nil, err
}
