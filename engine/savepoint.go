package engine

import (
	"lockstep/engine/feed"
	"lockstep/engine/overlay"
)

// savepoint is a point within an item to which its changes can be undone.
type savepoint struct {
	rows    overlay.Mark
	emitted feed.Buffer
}

func (e *executor) savepoint() savepoint {
	return savepoint{e.rows.Mark(), e.emitted}
}

func (e *executor) rollbackTo(p savepoint) {
	e.rows.RollbackTo(p.rows)
	e.emitted = p.emitted
}
