package dedup

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
)

// An outcome ends, but its id must never commit again. So from format 10 on, each committed id that a
// caller chose leaves a key without a value:
//
//	Used, the first 128 bits of the SHA-256 of the id with its caller
//
// The keys have SSTables of their own, so rows aren't rewritten with them. A filter spares nearly
// every new id the look-up. Other ids cost neither a hash nor a byte.
const (
	usedHashBytes = 16
	// usedFilterLayers limits the filter to 32 MiB, which are meant for 22 million ids. Beyond that, more
	// and more look-ups reach the store, whose own filters are on disk.
	usedFilterLayers = 6
)

type usedKey [1 + usedHashBytes]byte

func usedKeyOf(id entry.ID) (key usedKey) {
	var room [128]byte
	sum := sha256.Sum256(keyspace.AppendID(room[:0], id))
	key[0] = keyspace.Used
	copy(key[1:], sum[:])
	return key
}

func (k *usedKey) filterHash() uint64 { return Hash(string(k[1:])) }

// isChosen reports whether a caller chose an id.
func isChosen(id entry.ID) bool { return id.Key != "" && !entry.IsGenerated(id.Key) }

// Used remembers the committed ids of a replica for good, also before they are in the store.
type Used struct {
	store   keyspace.Reader
	filter  Filter
	pending map[usedKey]struct{}
	// cleared means that the next commit deletes all that the store has.
	cleared bool
	sorted  []usedKey
}

// Load prepares for the ids of a store.
func (u *Used) Load(store keyspace.Reader) error {
	*u = Used{store: store, filter: Filter{maxLayers: usedFilterLayers}, pending: map[usedKey]struct{}{}}
	return u.Warm()
}

// Add remembers a committed id, if a caller chose it.
func (u *Used) Add(id entry.ID) {
	if !isChosen(id) {
		return
	}
	key := usedKeyOf(id)
	u.pending[key] = struct{}{}
	u.filter.add(key.filterHash())
}

// Has reports whether Add has remembered an id.
func (u *Used) Has(id entry.ID) (bool, error) {
	if !isChosen(id) {
		return false, nil
	}
	key := usedKeyOf(id)
	if !u.filter.MayHave(key.filterHash()) {
		return false, nil
	}
	if _, isPending := u.pending[key]; isPending || u.cleared {
		return isPending, nil
	}
	return isStored(u.store, key)
}

// IsUsed is Has for a snapshot.
func IsUsed(r keyspace.Reader, id entry.ID) (bool, error) {
	if !isChosen(id) {
		return false, nil
	}
	return isStored(r, usedKeyOf(id))
}

func isStored(r keyspace.Reader, key usedKey) (bool, error) {
	_, found, err := r.Get(key[:], nil)
	return found, err
}

// Clear forgets all ids.
func (u *Used) Clear() {
	clear(u.pending)
	u.cleared = true
	u.filter = Filter{maxLayers: usedFilterLayers, complete: true}
}

// Fill adds the changes to a batch that is about to be committed. The store takes sorted keys faster.
func (u *Used) Fill(b keyspace.Batch) {
	if u.cleared {
		keyspace.DeletePrefix(b, []byte{keyspace.Used})
		u.cleared = false
	}
	u.sorted = u.sorted[:0]
	for key := range u.pending {
		u.sorted = append(u.sorted, key)
	}
	slices.SortFunc(u.sorted, func(a, b usedKey) int { return bytes.Compare(a[:], b[:]) })
	for i := range u.sorted {
		b.Set(u.sorted[i][:], nil)
	}
	clear(u.pending)
}

// Warm reads more of the stored ids into the filter. It takes a few milliseconds.
func (u *Used) Warm() error {
	if u.filter.complete || u.filter.isUseless() {
		return nil
	}
	return u.filter.Warm(u.store, []byte{keyspace.Used}, 1)
}
