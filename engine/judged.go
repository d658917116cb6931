package engine

import (
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
)

// Judged has the last verdicts on the digests of the replicas. The verdicts are stored
// outside of the replicated state and its digests, because they do not affect execution.
// What happens to a replica that differs is decided elsewhere.
type Judged struct {
	Last    *entry.Verdict // nil: there was none
	Content *entry.Verdict // the last one with an agreed digest of the whole contents
	// Held is the last verdict without a majority, until a later one has a majority. If
	// only a digest of the whole contents showed the difference, only such a digest can
	// resolve it.
	Held *entry.Verdict
	// Decided is set by a verdict that decides between replicas. Opening forgets it once later
	// verdicts have replaced that.
	Decided bool
}

func (j *Judged) note(v *entry.Verdict) {
	j.Decided = j.Decided || v.Decides()
}

// The keys of the stored verdicts. They are part of the format on disk.
const (
	asLast    = 'v'
	asContent = 'c'
	asHeld    = 'h'
)

// Judged returns the verdicts that Apply has met.
func (m *Machine) Judged() Judged { return m.judged }

func (m *Machine) applyVerdict(cmd []byte) error {
	v, err := m.reader.Verdict()
	if err != nil {
		return err
	}
	m.acknowledge(v.Origin)
	m.judged.Last = &v
	m.judged.note(&v)
	m.batch.Set(verdictKey(asLast), cmd)
	switch held := m.judged.Held; {
	case v.Held():
		m.judged.Held = &v
		m.batch.Set(verdictKey(asHeld), cmd)
	case held != nil && (v.HasContent || !held.HasContent):
		m.judged.Held = nil
		m.batch.Delete(verdictKey(asHeld))
	}
	if v.HasContent && !v.Held() {
		m.judged.Content = &v
		m.batch.Set(verdictKey(asContent), cmd)
	}
	return nil
}

func (j *Judged) load(from keyspace.Reader) error {
	for _, k := range []struct {
		as byte
		to **entry.Verdict
	}{{asLast, &j.Last}, {asContent, &j.Content}, {asHeld, &j.Held}} {
		raw, ok, err := from.Get(verdictKey(k.as), nil)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		var r entry.Reader
		if kind, err := r.Reset(raw); err != nil || kind != entry.KindVerdict {
			return fmt.Errorf("%w: a verdict", keyspace.ErrCorrupt)
		}
		v, err := r.Verdict()
		if err != nil {
			return fmt.Errorf("%w: a verdict: %w", keyspace.ErrCorrupt, err)
		}
		*k.to = &v
		j.note(&v)
	}
	return nil
}

// verdictKey returns the key of a stored verdict.
func verdictKey(as byte) []byte { return []byte{keyspace.Applied, as} }
