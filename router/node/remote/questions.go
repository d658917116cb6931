package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// answerMargin is reserved from a question's deadline for the answer's way back.
const answerMargin = 100 * time.Millisecond

// Question asks another node about tasks, backups or placement. Some go to any replica of the group
// (task, list, release), others to a task's holder (logs, states).
type Question struct {
	Op    string  `json:"op"`
	Group string  `json:"group,omitempty"`
	Task  string  `json:"task,omitempty"`
	After *uint64 `json:"after,omitempty"` // the epoch to wait beyond or to release; for states, a revision of the catalog; for prune, one of the group
	// WaitMillis is how long the asker waits.
	WaitMillis int64 `json:"wait_ms,omitempty"`
	// Catalog is the catalog revision that the asker has read. The answer must not use an older one.
	Catalog uint64 `json:"catalog,omitempty"`
	// Document has the details of a question about placement or a backup.
	Document string `json:"document,omitempty"`
}

// reply has an answer, or the code and detail of an *api.Problem.
type reply struct {
	Answer json.RawMessage `json:"answer,omitempty"`
	Code   string          `json:"code,omitempty"`
	Detail string          `json:"detail,omitempty"`
}

// AskGroup asks the nodes that serve a group in turn, until one answers.
func (rm *Caller) AskGroup(ctx context.Context, group string, q Question, into any) error {
	last := errors.New("no node that has a copy of the group is known")
	giveUp := time.Now().Add(forwardPatience)
	for {
		for _, id := range rm.Servers(rm.Catalog.Current(), group) {
			err := rm.AskNode(ctx, id, q, into)
			var p *api.Problem
			if err == nil || errors.As(err, &p) && p.Code != "starting" {
				return err
			}
			last = err
		}
		process.Sleep(ctx, forwardPause)
		if ctx.Err() != nil || time.Now().After(giveUp) {
			return &api.Problem{Code: "no_primary", Group: group, Detail: fmt.Sprintf("no node with a copy of the group answers: %v", last)}
		}
	}
}

// AskNode asks one node and decodes its answer. A refusal is an *api.Problem.
func (rm *Caller) AskNode(ctx context.Context, at txlog.NodeID, q Question, into any) error {
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		q.WaitMillis = max((left - min(left/10, answerMargin)).Milliseconds(), 1)
	}
	q.Catalog = rm.Catalog.Current().Revision
	raw, err := json.Marshal(q)
	if err != nil {
		return err
	}
	if raw, err = rm.Peers.Call(ctx, uint64(at), service.Questions, raw); err != nil {
		return err
	}
	var reply reply
	if err := json.Unmarshal(raw, &reply); err != nil {
		return fmt.Errorf("the node's answer can't be read: %w", err)
	}
	if reply.Code != "" {
		return &api.Problem{Code: reply.Code, Detail: reply.Detail, Group: q.Group}
	}
	return json.Unmarshal(reply.Answer, into)
}

// Serve answers another node's question.
func (rm *Caller) Serve(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var q Question
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, fmt.Errorf("the question can't be read: %w", err)
	}
	wait := timing.CatchUpWait
	if q.WaitMillis > 0 {
		wait = time.Duration(q.WaitMillis) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	answer, err := rm.Hooks.Answer(ctx, q)
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return json.Marshal(reply{Code: p.Code, Detail: p.Detail})
	}
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(answer)
	if err != nil {
		return nil, err
	}
	return json.Marshal(reply{Answer: text})
}
