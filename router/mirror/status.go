package mirror

import (
	"errors"
	"time"
)

// Phases of a mirror.
const (
	Starting  = "starting"
	Loading   = "loading"
	Following = "following"
	Retrying  = "retrying" // after an error that may pass
	Stopped   = "stopped"  // until a person acts
)

// idleTime is how long a mirror without work counts as current. The feed confirms that every second or two.
const idleTime = 3 * time.Second

// Status says how a mirror is doing.
type Status struct {
	Phase string
	// Revision is the one in the target, which has everything that was committed before Time.
	Revision uint64
	Time     time.Time
	Delay    time.Duration
	// Table is being loaded or verified, and Rows counts the rows of all tables so far.
	Table string
	Rows  int64
	// Error is the last one, without values of rows. It stays after the mirror has recovered. Row is the
	// key of the row that it is about, if any.
	Error, Row string
	ErrorTime  time.Time
	// Cause is a message of PostgreSQL that Error leaves out, because it may have values.
	Cause string
	// WaitsFor is the Config.Reload that the mirror needs, if the group may have lost some of its rows.
	WaitsFor string
}

// Status may be called at any time.
func (m *Mirror) Status() Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.status
	if age := time.Since(s.Time); !s.Time.IsZero() && (!m.idle || age > idleTime) {
		s.Delay = max(age, 0)
	}
	return s
}

// reached notes the target's position. Without rows, the group was idle until then.
func (m *Mirror) reached(at state, idle bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status.Revision, m.status.Time, m.idle = at.revision, at.time, idle
}

func (m *Mirror) enter(phase string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.status.Phase != phase {
		m.status.Phase, m.status.Table, m.status.Rows, m.status.WaitsFor = phase, "", 0, ""
	}
}

func (m *Mirror) counted(table string, rows int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status.Table, m.status.Rows = table, m.status.Rows+int64(rows)
}

func (m *Mirror) failed(err error, stops bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.status
	s.Error, s.Cause = withoutValues(err)
	s.Phase, s.ErrorTime, s.WaitsFor, m.idle = Retrying, time.Now().UTC(), "", false
	if stops {
		s.Phase = Stopped
	}
	s.Row = ""
	if u, ok := errors.AsType[*unfitError](err); ok && u.key != nil {
		s.Error, s.Row = u.describe("a row"), u.row()
	}
	if r, ok := errors.AsType[*rowError](err); ok {
		s.Row = r.row()
	}
	if h, ok := errors.AsType[*HistoryError](err); ok {
		s.WaitsFor = h.History
	}
}
