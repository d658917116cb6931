package engine

// savepoint is a point within an item to which its changes can be undone.
type savepoint struct {
	rows, entries int
	emitted       feedBuffer
}

func (e *executor) savepoint() savepoint {
	return savepoint{len(e.rows.journal), len(e.rows.indexUndo), e.emitted}
}

func (e *executor) rollbackTo(p savepoint) {
	e.rows.rollbackTo(p.rows, p.entries)
	e.emitted = p.emitted
}
