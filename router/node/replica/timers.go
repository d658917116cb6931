package replica

import (
	"lockstep/engine"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/routes/timers"
)

var (
	_ timers.Catalog  = (*schemaCatalog)(nil)
	_ timers.View     = (*View)(nil)
	_ timers.Restorer = (*View)(nil)
)

// CheckTimers refuses changes of timers as long as older programs may be part of the cluster.
func (s *schemaCatalog) CheckTimers() error {
	return upgrade.Check("timers need", engine.FormatTimers, s.replica.State.Position().Format)
}

// CheckRestoredCalls refuses while older programs, which lack timer.put, may be part of the cluster.
func (v *View) CheckRestoredCalls() error {
	return upgrade.Check("restoring delayed calls needs", engine.FormatTenants, v.Position().Format)
}

// ReadsAll reports whether the caller may read all rows of all tables.
func (v *View) ReadsAll() bool {
	return v.Rules == nil || !v.Rules.On() || v.Rules.SeesAll(v.Who, v.Now().UnixMilli(), "")
}
