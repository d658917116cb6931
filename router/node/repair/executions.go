package repair

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/across/coordinator"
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
	// Asker may have forgotten its parts before ReceiptsSince, because groups keep ids for different times.
	Asker         string `json:"asker"`
	ReceiptsSince uint64 `json:"receipts_since"`
}

// executionCount says how often a group has executed an id.
type executionCount struct {
	// WithReceipts has those that both groups can still remember.
	WithReceipts int `json:"with_receipts"`
	// All includes the repairs, which never expire.
	All int `json:"all"`
}

// executions counts an attempt that has lost some parts once, both before and after their repair.
func (o otherAttempts) executions(query executionsQuery) executionCount {
	mayBeRepaired := len(o.standIns) - o.unrepaired
	count := executionCount{All: o.unrepaired + max(mayBeRepaired, o.repaired)}
	for _, r := range o.standIns {
		own := partsIn(query.Asker, r)
		if isForgotten := len(own) > 0 && own[0].PreparedAt < query.ReceiptsSince; !isForgotten {
			count.WithReceipts++
		}
	}
	return count
}

// compareExecutions refuses a further part with an id, unless another group has executed that id more often.
func (rp *Repairer) compareExecutions(ctx context.Context, group string, loss participant.Loss, own otherAttempts) error {
	query := executionsQuery{Loss: participant.Loss{ID: loss.ID, Coordinator: loss.Coordinator}, Asker: group, ReceiptsSince: own.receiptsSince}
	return own.compare(group, loss, func(other string) (executionCount, error) { return rp.askExecutions(ctx, other, query) })
}

func (o otherAttempts) compare(group string, loss participant.Loss, ask func(group string) (executionCount, error)) error {
	here := o.executions(executionsQuery{}).All
	if here == 0 || o.isRest && o.repaired == 0 { // the other groups count half of an attempt as a whole one
		return nil
	}
	command := fmt.Sprintf("lockstep group repair %s@%d", group, loss.Revision)
	refuse := func(code, format string, args ...any) error {
		detail := fmt.Sprintf("the group has executed another part with the id %q, ", loss.ID.Key) + fmt.Sprintf(format, args...)
		return &api.Problem{Code: code, Group: group, Detail: detail}
	}
	others := groupsToCompare(group, loss, o.commits)
	switch {
	case o.isRest:
		return refuse("in_doubt", "but this is the rest of an attempt whose first parts it has: run %s --apply --again", command)
	case len(others) == 0:
		return refuse("in_doubt", "and no longer knows the other groups: check their data, and run %s --discard, or use --apply --again if they have more", command)
	}

	var unanswered, mayBeBehind error
	for _, other := range others {
		there, err := ask(other)
		switch {
		case err != nil:
			const format = "so it must compare with group %s: %v; try again, or compare their data yourself and use --discard or --again"
			unanswered = refuse("unavailable", format, other, err)
		case there.WithReceipts > here && o.repaired == 0:
			return nil
		case there.All > here: // the count may include an earlier use of the id, so the operator decides
			const format = "but group %s has executed that id %d times: run %s --apply --again, unless your application uses an id more than once"
			mayBeBehind = refuse("in_doubt", format, other, there.All, command)
		}
	}
	const format = "and no other group remembers more of them: run %s --discard; if the id is older than their key_retention, " +
		"or your application has used it before, check their data first, and use --apply --again if they have more"
	return cmp.Or(mayBeBehind, unanswered, refuse("in_doubt", format, command))
}

// groupsToCompare returns the other groups that are known to take part in a loss's transaction.
func groupsToCompare(own string, loss participant.Loss, commits []*coordinator.Record) []string {
	names := map[string]bool{loss.Coordinator: true}
	for _, r := range commits {
		for _, p := range r.Parts {
			names[p.Group.Name] = true
		}
	}
	delete(names, own)
	return slices.Sorted(maps.Keys(names))
}

// askExecutions returns 0 for a deleted group.
func (rp *Repairer) askExecutions(ctx context.Context, group string, query executionsQuery) (executed executionCount, err error) {
	query.Shard = rp.shardOf(group)
	if query.Shard == 0 {
		return executed, nil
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

func (rp *Repairer) answerExecutions(ctx context.Context, q remote.Question) (executionCount, error) {
	var query executionsQuery
	if err := json.Unmarshal([]byte(q.Document), &query); err != nil {
		return executionCount{}, err
	}
	return rp.executions(ctx, q.Group, query)
}

func (rp *Repairer) executions(ctx context.Context, group string, query executionsQuery) (executionCount, error) {
	c, err := rp.localShard(group, query.Shard)
	if err != nil {
		return executionCount{}, err
	}
	if err := c.CatchUp(ctx); err != nil {
		return executionCount{}, err
	}
	attempts, err := otherAttemptsOf(c, query.Loss)
	if err == nil && attempts.isUndecided {
		err = &api.Problem{Code: "unavailable", Group: group, Detail: "an attempt with this id is undecided there"}
	}
	return attempts.executions(query), err
}
