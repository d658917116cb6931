package repair

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/engine/across/participant"
	"lockstep/router/api"
	"lockstep/router/node/remote"
)

// A group that has lost an id takes it for a new one, so another group may execute it twice. But two groups may also
// have one attempt each. A group's own receipts look the same in both cases, so it compares its count with theirs.

// executionsQuery asks how often a group has executed the id of a loss.
type executionsQuery struct {
	Loss participant.Loss `json:"loss"`
	// Shard is that of the asked group in the asking node's catalog.
	Shard uint64 `json:"shard"`
}

// isBehind reports whether another group has executed a loss's id more often than this one.
func (rp *Repairer) isBehind(ctx context.Context, group string, loss participant.Loss, own otherAttempts) (bool, error) {
	var unanswered error
	for _, other := range own.groupsBesides(group) {
		executed, err := rp.askExecutions(ctx, other, loss)
		if err != nil {
			const format = "the group has executed another part with the id %q, so it must compare with group %s: %v; " +
				"try again, or add --again if that group has executed the id twice"
			unanswered = &api.Problem{Code: "unavailable", Group: group, Detail: fmt.Sprintf(format, loss.ID.Key, other, err)}
		} else if executed > own.executed {
			return true, nil
		}
	}
	return false, unanswered
}

// askExecutions returns 0 for a deleted group.
func (rp *Repairer) askExecutions(ctx context.Context, group string, loss participant.Loss) (executed int, err error) {
	query := executionsQuery{Loss: participant.Loss{ID: loss.ID, Coordinator: loss.Coordinator}, Shard: rp.shardOf(group)}
	if query.Shard == 0 {
		return 0, nil
	}
	if rp.Replicas.Serving(group) != nil {
		return rp.executions(ctx, group, query)
	}
	doc, err := json.Marshal(query)
	if err == nil {
		err = rp.Remote.AskGroup(ctx, group, remote.Question{Op: OpExecutions, Group: group, Document: string(doc)}, &executed)
	}
	return executed, err
}

func (rp *Repairer) answerExecutions(ctx context.Context, q remote.Question) (int, error) {
	var query executionsQuery
	if err := json.Unmarshal([]byte(q.Document), &query); err != nil {
		return 0, err
	}
	return rp.executions(ctx, q.Group, query)
}

func (rp *Repairer) executions(ctx context.Context, group string, query executionsQuery) (int, error) {
	c, err := rp.localShard(group, query.Shard)
	if err != nil {
		return 0, err
	}
	if err := c.CatchUp(ctx); err != nil {
		return 0, err
	}
	attempts, err := otherAttemptsOf(c, query.Loss)
	if err == nil && attempts.isUndecided {
		err = &api.Problem{Code: "unavailable", Group: group, Detail: "an attempt with this id is undecided there"}
	}
	return attempts.executed, err
}
