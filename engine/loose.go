package engine

import (
	"bytes"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// Before formatPacked, outcomes are loose: each has its own key (appendOutcomeKey). After
// the format is raised, they stay where they are until they expire.

// looseKeyBytes is the length of an outcome's key without its id.
const looseKeyBytes = prefixBytes + sliceBytes

// pendingOutcome is an outcome that is not in the store yet.
type pendingOutcome struct {
	key, value []byte // in the arena
	id         []byte // in the arena, in the form of appendID
}

// recordLoose adds an outcome to the next commit. id and encoded are in the arena.
func (m *Machine) recordLoose(bucket uint32, o *outcome.Outcome, id, encoded []byte) {
	m.probe = appendOutcomeKey(m.probe[:0], bucket, sliceOf(o.Revision), o.ID)
	m.pending = append(m.pending, pendingOutcome{key: m.arena.keep(m.probe), value: encoded, id: id})
	if o.ID.Key != "" {
		m.filters.of(bucket).add(hashKey(clientKeyText(o.ID)))
	}
}

// dropPending drops outcomes that are not committed yet. So what is retained does not
// depend on when commits happen.
func (m *Machine) dropPending(prefix []byte) {
	m.pending = slices.DeleteFunc(m.pending, func(p pendingOutcome) bool { return bytes.HasPrefix(p.key, prefix) })
	clear(m.byID)
	m.indexed = 0
}

// recordedLoose finds an outcome, first among those that are not committed yet.
func (m *Machine) recordedLoose(id entry.ID) (outcome.Outcome, bool, error) {
	buckets, last := m.packed.loose(m.retention.buckets, m.revision)
	if len(buckets) == 0 || id.Key != "" && !m.mayHaveKey(buckets, clientKeyText(id)) {
		return outcome.Outcome{}, false, nil
	}
	m.probe = appendID(m.probe[:0], id)
	// Pending outcomes are looked up only for repeated ids and for clients' keys, so
	// their index is built on demand.
	for ; m.indexed < len(m.pending); m.indexed++ {
		m.byID[string(m.pending[m.indexed].id)] = m.indexed
	}
	if i, ok := m.byID[string(m.probe)]; ok {
		return decodeOutcome(m.pending[i].value, id)
	}
	return findLoose(m.store, buckets, last, id, &m.probe)
}

// mayHaveKey reports whether any bucket may have a client's key.
func (m *Machine) mayHaveKey(buckets []bucket, key string) bool {
	hash := hashKey(key)
	for i := len(buckets) - 1; i >= 0; i-- {
		if m.filters.of(buckets[i].id).mayHave(hash) {
			return true
		}
	}
	return false
}

// findLoose looks an outcome up in the slices of the buckets, newest first. last is the
// highest revision that it can have.
func findLoose(r Reader, buckets []bucket, last uint64, id entry.ID, scratch *[]byte) (outcome.Outcome, bool, error) {
	for i := len(buckets) - 1; i >= 0; i-- {
		b := &buckets[i]
		if b.bytes == 0 { // nothing was recorded, and the bucket may span a million revisions (see leap)
			last = b.first
			continue
		}
		lowest := sliceOf(b.first)
		for slice := sliceOf(last); ; slice-- {
			*scratch = appendOutcomeKey((*scratch)[:0], b.id, slice, id)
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
