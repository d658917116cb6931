package topics

import (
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
	return v.Topics().Due()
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
