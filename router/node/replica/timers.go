package replica

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/routes/timers"
)

var (
	_ timers.Catalog = (*schemaCatalog)(nil)
	_ timers.View    = (*View)(nil)
)

// CheckTimers refuses changes of timers as long as older programs may be part of the cluster.
func (s *schemaCatalog) CheckTimers() error {
	if s.replica.State.Position().Format >= engine.FormatTimers {
		return nil
	}
	return &api.Problem{Code: program.CodeInvalid,
		Detail: fmt.Sprintf("timers need format %d: upgrade all nodes, then run: lockstep cluster format %[1]d", engine.FormatTimers)}
}

// ReadsAll reports whether the caller may read all rows of all tables.
func (v *View) ReadsAll() bool {
	return v.Rules == nil || !v.Rules.On() || v.Rules.SeesAll(v.Who, v.Now().UnixMilli(), "")
}
