package engine

// savepoint is a point within an item to which its changes can be undone.
type savepoint struct {
	rows    Mark
	emitted feedBuffer
}

func (e *executor) savepoint() savepoint {
	return savepoint{e.rows.Mark(), e.emitted}
}

func (e *executor) rollbackTo(p savepoint) {
	e.rows.rollbackTo(p.rows)
	e.emitted = p.emitted
}
