package catalog

import (
	"errors"
	"time"

	"lockstep/engine/value"
	"lockstep/txlog"
)

// MovesPausedCounter is the name of the counter that is 1 while no automatic move may begin.
const MovesPausedCounter = "moves_paused"

// Moves is what the catalog knows of automatic moves.
type Moves struct {
	Paused bool
	// ByGroup has each group's latest moves, the oldest first. Only the last one can be running.
	ByGroup map[string][]Move
}

// Move is the record of an automatic move. The table partitions says how far it has got.
type Move struct {
	ID       uint64 // the revision that began it
	From, To txlog.NodeID
	Cause    string // api.CauseHeal, api.CausePolicy or api.CauseBalance
	Reason   string
	Status   string // api.MoveRunning, api.MoveDone or api.MoveCancelled
	Detail   string // why it was cancelled
	// Changed is when it began, or when it ended if it has.
	Began, Changed time.Time
}

func (c *Catalog) addMove(row value.Value) error {
	from, fromErr := txlog.ParseNodeID(Text(row, "from"))
	to, toErr := txlog.ParseNodeID(Text(row, "to"))
	if c.Moves.ByGroup == nil {
		c.Moves.ByGroup = map[string][]Move{}
	}
	group := Text(row, "group")
	c.Moves.ByGroup[group] = append(c.Moves.ByGroup[group], Move{
		ID: uint64(Number(row, "id")), From: from, To: to,
		Cause: Text(row, "cause"), Reason: Text(row, "reason"), Status: Text(row, "status"), Detail: Text(row, "detail"),
		Began:   time.Unix(Field(row, "began").Seconds(), 0).UTC(),
		Changed: time.Unix(Field(row, "changed").Seconds(), 0).UTC(),
	})
	return errors.Join(fromErr, toErr)
}
