package engine

import (
	"encoding/binary"

	"lockstep/engine/keyspace"
)

// Home has what a group's log takes from the catalog of its cluster. A state that is
// restored into another cluster or group takes these values from there, because revisions
// of the old catalog have no meaning in the new one.
type Home struct {
	// Catalog is the revision of the catalog at which the other fields were read.
	Catalog uint64
	// Access is the access table in the form of package access; nil: the cluster does not
	// authenticate callers.
	Access []byte
	// KeyRetentionMillis is how long clients' keys are retained.
	KeyRetentionMillis int64
	// Revision and Epoch are the highest that a group of this name had. The next ones
	// must be higher.
	Revision, Epoch uint64
	// Another means that the state becomes that of another group, whose nodes have never
	// held any of its tasks. Its push consumers and timers are paused, and it has no share in undecided
	// transactions across groups.
	Another bool
}

// MoveTo adapts a restored state to its new home. It is not an entry, because the new log
// only begins after it: every replica of the group gets the resulting state.
func (m *Machine) MoveTo(h Home) error {
	m.dirty = true
	m.access = callers{format: m.format}
	m.batch.Delete(keyspace.AccessKey())
	if h.Access != nil {
		record := append(binary.BigEndian.AppendUint64(nil, h.Catalog), h.Access...)
		if err := m.access.decode(record); err != nil {
			return err
		}
		m.batch.Set(keyspace.AccessKey(), record)
	}
	m.settings = h.Catalog
	m.retention.Configure(h.KeyRetentionMillis)
	// The verdicts concern replicas of the former group.
	m.judged = Judged{}
	for _, as := range []byte{asLast, asContent, asHeld} {
		m.batch.Delete(verdictKey(as))
	}
	if h.Another {
		for i := range m.tasks.list {
			m.tasks.markDirty(m.tasks.list[i].Name)
		}
		m.tasks.list = nil
		m.rows.Begin()
		if err := m.eachSubject(func(s *subject) func(*Machine) error { return s.forked }); err != nil {
			return err
		}
	}
	m.epoch = max(m.epoch, h.Epoch)
	if h.Revision > m.revision {
		m.retention.Leap(m.revision+1, h.Revision+1)
		from := m.revision
		m.revision = h.Revision
		m.recordSkip(from)
	}
	if h.Another && h.Revision > 0 {
		if err := m.cutFeedAtNamesakes(); err != nil {
			return err
		}
		m.restartHistory() // under this name, the earlier revisions meant other states
	}
	return nil
}
