package placer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/policy"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// explained is an explanation with where it comes from.
type explained struct {
	*policy.Explanation
	// Seen is the node whose view of status it is: the group's primary, if it answers.
	Seen string `json:"seen_by"`
	Note string `json:"note,omitempty"`
}

// Explain tells who would hold a task and why, by what the group's primary knows: it
// is the one that decides. Where none answers, this node tells what it knows itself,
// for then the question matters most.
func (pl *Placer) Explain(ctx context.Context, question []byte) (json.RawMessage, error) {
	fresh := pl.Catalog.TryCatchUp(ctx)
	q, in, err := pl.question(question)
	if err != nil {
		return nil, err
	}
	if _, _, problems := q.Ask(pl.PolicySet(), in); problems != nil {
		return nil, catalog.InvalidDocument("the question", problems)
	}
	note := "no primary of the group is known"
	if leader, ok := pl.Monitor.LeaderOf(q.Group); ok && leader == pl.Self.ID {
		note = ""
	} else if ok {
		var doc json.RawMessage
		asking, cancel := context.WithTimeout(ctx, explainWait)
		err := pl.Remote.AskNode(asking, leader, remote.Question{Op: "explain", Group: q.Group, Document: string(question)}, &doc)
		cancel()
		var p *router.Problem
		if err == nil || errors.As(err, &p) {
			return doc, err
		}
		note = fmt.Sprintf("the group's primary, %s, does not answer", pl.Catalog.Current().NodeName(leader))
	}
	if note != "" {
		note += ": this is how the node " + pl.Self.Config.Name + " sees it"
	}
	if !fresh {
		note = "no majority of the cluster's catalog answers, so that policies may have changed; " + note
	}
	return pl.explain(q, in, note)
}

// ExplainLocal answers another node's question.
func (pl *Placer) ExplainLocal(ctx context.Context, question []byte) (json.RawMessage, error) {
	pl.Catalog.TryCatchUp(ctx) // what the asker has written is to count
	q, in, err := pl.question(question)
	if err != nil {
		return nil, err
	}
	return pl.explain(q, in, "")
}

func (pl *Placer) explain(q *policy.Question, in *policy.Input, note string) (json.RawMessage, error) {
	_, e, problems := q.Ask(pl.PolicySet(), in)
	if problems != nil {
		return nil, catalog.InvalidDocument("the question", problems)
	}
	return json.Marshal(explained{e, pl.Self.Config.Name, note})
}

// question reads a question, and what is known here of what it asks for.
func (pl *Placer) question(text []byte) (*policy.Question, *policy.Input, error) {
	q, problems := pl.policies.compiler.ReadQuestion(text)
	if problems != nil {
		return nil, nil, catalog.InvalidDocument("the question", problems)
	}
	cat := pl.Catalog.Current()
	if _, ok := cat.Group(q.Group); !ok {
		return nil, nil, &router.Problem{Code: "unknown_group", Group: q.Group, Detail: fmt.Sprintf("there is no group %q", q.Group)}
	}
	if t, ok := cat.Task(q.Task); policy.KindOf(q.Task) == policy.KindApplication && (!ok || t.Group != q.Group) {
		return nil, nil, &router.Problem{Code: "not_found", Group: q.Group, Detail: fmt.Sprintf("the group %s has no task %q: define it first (PUT /v1/tasks/%s), or ask for primary, reader, backup, verify or copy", q.Group, q.Task, q.Task)}
	}
	in, err := pl.TaskInput(q.Group, q.Task)
	return q, &in, err
}
