package across

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/monitor"
	"lockstep/router/node/service"
	"lockstep/router/order"
	"lockstep/txlog"
)

// question is one call of Groups. With nothing but a group, it asks for the position. Nodes
// exchange questions and answers as JSON, so the names of all their fields must stay.
type question struct {
	Group coordinator.Group
	Era   uint64 `json:",omitzero"` // in which the sender's work began
	// Incarnation is the group's in the sender's catalog. A node that has missed that recovery must not answer.
	Incarnation uint64          `json:",omitzero"`
	Prepare     *driver.Prepare `json:",omitzero"`
	Operate     *program.Typed  `json:",omitzero"`
	Holder      access.Who      `json:",omitzero"` // of a task, if the operation is its decision
	Lookup      *entry.ID       `json:",omitzero"`
	Inspect     string          `json:",omitzero"`
	Cover       *driver.Prepare `json:",omitzero"`
	Result      []byte          `json:",omitzero"` // of the document in Cover, to get its types instead
}

func (q *question) writes() bool { return q.Prepare != nil || q.Operate != nil }

// sender returns the caller of a write, if it has one.
func (q *question) sender() access.Who {
	if q.Prepare != nil {
		return q.Prepare.Who
	}
	return q.Holder
}

type answer struct {
	Reply      outcome.Reply       `json:"Verdict,omitzero"` // its name in released versions
	Record     *coordinator.Record `json:",omitzero"`
	Position   driver.Position     `json:",omitzero"`
	Inspection driver.Inspection   `json:",omitzero"`
	Cover      api.Cover           `json:",omitzero"`
	Result     []byte              `json:",omitzero"`
}

// reply has an answer or one kind of error.
type reply struct {
	Answer  answer           `json:",omitzero"`
	Refusal *program.Refusal `json:",omitzero"`
	Problem *api.Problem     `json:",omitzero"`
	Window  api.ClosedWindow `json:",omitzero"` // of the Problem
	Error   string           `json:",omitzero"` // a key of definiteErrors
}

// definiteErrors names the errors that say that a call had no effect. It is read-only.
var definiteErrors = map[string]error{
	"overloaded": order.ErrOverloaded, "no_primary": order.ErrNoPrimary, "no_quorum": order.ErrNoQuorum,
	"deadline": order.ErrDeadline, "draining": order.ErrDraining, "too_large": order.ErrTooLarge,
	"diverged": order.ErrDiverged, "disk_full": order.ErrDiskFull, "held": order.ErrHeld,
}

// ask sends a question to one node. It returns api.ErrNoCopy if another node may be asked.
func (gs *Groups) ask(ctx context.Context, node txlog.NodeID, q *question) (answer, error) {
	raw, err := json.Marshal(q)
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, stepWait) // the node may be frozen
	defer cancel()
	var r reply
	if raw, err = gs.Peers.Call(ctx, uint64(node), service.Across, raw); err == nil {
		err = json.Unmarshal(raw, &r)
	}
	switch {
	case err != nil && (!q.writes() || monitor.NotSent(err)):
		err = api.ErrNoCopy
	case err != nil:
		err = order.ErrOutcomeUnknown
	case r.Refusal != nil:
		if len(program.Received(r.Refusal.Errors)) == 0 { // released nodes list tables when they explain a role
			r.Refusal.Detail = prose.WithoutReceived(r.Refusal.Detail)
		}
		err = r.Refusal
	case r.Problem != nil:
		program.Received(r.Problem.Errors)
		r.Problem.SetWindow(r.Window)
		err = r.Problem
	case r.Error != "":
		if err = definiteErrors[r.Error]; err == nil {
			err = order.ErrOutcomeUnknown
		}
	}
	return r.Answer, err
}

// Answer serves the question of a node that has no replica of the group.
func (gs *Groups) Answer(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, fmt.Errorf("the question can't be read: %w", err)
	}
	isOutdated := gs.incarnation(q.Group) < q.Incarnation // before locate, which may find a newer replica
	c, _ := gs.locate(q.Group)
	if c == nil || isOutdated {
		return nil, api.ErrNoCopy
	}
	var r reply
	err := gs.checkEra(&q)
	if err == nil {
		r.Answer, err = gs.serve(ctx, c, &q)
	}
	if err == nil || errors.As(err, &r.Refusal) || errors.As(err, &r.Problem) {
		if r.Problem != nil {
			r.Window = r.Problem.Window()
		}
		return json.Marshal(r)
	}
	for name, definite := range definiteErrors {
		if errors.Is(err, definite) {
			return json.Marshal(reply{Error: name})
		}
	}
	return nil, err
}
