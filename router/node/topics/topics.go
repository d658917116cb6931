package topics

import (
	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/node/replica"
)

// Housekeeping is the due.Schedule of a group's topics.
func Housekeeping(c *replica.Replica) (op program.Typed, atMillis int64, err error) {
	if !hasTopics(c) {
		return op, 0, nil
	}
	v, err := c.State.View()
	if err != nil {
		return op, 0, err
	}
	defer v.Close()
	if op, due, err := renewal(c, v.Topics()); due || err != nil {
		return op, 1, err // at once
	}
	return v.Topics().Due()
}

// renewal keeps the messages that prepared parts have acknowledged from dying or going to another
// worker, if the group's format doesn't do that.
func renewal(c *replica.Replica, r *topic.Reader) (op program.Typed, due bool, err error) {
	if at := c.State.Position(); at.Format >= engine.FormatGuards || at.Prepared == 0 {
		return op, false, nil
	}
	var receipts []string
	_, prepared := c.State.Unfinished()
	for _, p := range prepared {
		receipts = append(receipts, p.Acks...)
	}
	return r.Renewal(receipts)
}

func hasTopics(c *replica.Replica) bool {
	compiled := c.State.Compiled()
	return compiled != nil && len(compiled.Topics) > 0
}

// list returns the status of a replica's topics.
func list(c *replica.Replica) ([]topic.Status, error) {
	if !hasTopics(c) {
		return nil, nil
	}
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	return v.Topics().List()
}
