package engine

import (
	"lockstep/engine/outcome"
)

// applySettings replaces the group's settings by newer ones from the catalog. Two
// primaries may copy them into the log at about the same time, so older settings are
// ignored.
func (m *Machine) applySettings() error {
	s, err := m.reader.Settings()
	if err != nil {
		return err
	}
	m.advance(s.TimeMillis)
	o := outcome.Outcome{Revision: m.revision, TimeMillis: m.nowMillis}
	if s.Version > m.settings {
		m.settings = s.Version
		m.retention.Configure(s.KeyRetentionMillis)
		o.Committed = true
	}
	m.answer(s.Origin, o)
	return nil
}
