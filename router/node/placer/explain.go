package placer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// explainWait limits the wait for an explanation from the primary.
const explainWait = 3 * time.Second

// explained is an explanation with its source.
type explained struct {
	*policy.Explanation
	// Seen is the node whose view was used: the group's primary, if it answers.
	Seen string `json:"seen_by"`
	Note string `json:"note,omitempty"`
	// YieldsToPin means that the policy only spreads primaries, so it leaves a pinned one alone.
	YieldsToPin bool `json:"yields_to_pin,omitempty"`
}

// Explain reports which node would hold a task, and why. It asks the node that decides: the group's primary,
// or the catalog's leader for a copy. If that doesn't answer, it uses the local view, because the question matters most
// during an outage. check may refuse the question's group.
func (pl *Placer) Explain(ctx context.Context, question []byte, check func(group string) *api.Problem) (json.RawMessage, error) {
	fresh := pl.Catalog.TryCatchUp(ctx)
	q, in, err := pl.question(question, check)
	if err != nil {
		return nil, err
	}
	if _, _, problems := q.Ask(pl.PolicySet(), in); problems != nil {
		return nil, catalog.InvalidDocument("the question", problems)
	}
	note, decider := "no primary of the group is known", "the group's primary"
	leader, ok := pl.Monitor.LeaderOf(q.Group)
	if q.Task == policy.TaskCopy {
		note, decider = "no leader of the catalog is known", "the catalog's leader"
		leader, ok = pl.Monitor.LeaderOf(catalog.SystemGroup)
	}
	if ok && leader == pl.Self.ID {
		note = ""
	} else if ok {
		var doc json.RawMessage
		asking, cancel := context.WithTimeout(ctx, explainWait)
		err := pl.Remote.AskNode(asking, leader, remote.Question{Op: "explain", Group: q.Group, Document: string(question)}, &doc)
		cancel()
		var p *api.Problem
		if err == nil || errors.As(err, &p) {
			return doc, err
		}
		note = fmt.Sprintf("%s, %s, does not answer", decider, pl.Catalog.Current().NodeName(leader))
	}
	if note != "" {
		note += ": this is how the node " + pl.Self.Config.Name + " sees it"
	}
	if !fresh {
		note = strings.TrimSuffix("no majority of the cluster's catalog answers, so policies may have changed; "+note, "; ")
	}
	return pl.explain(q, in, note)
}

// ExplainLocal answers another node's question.
func (pl *Placer) ExplainLocal(ctx context.Context, question []byte) (json.RawMessage, error) {
	pl.Catalog.TryCatchUp(ctx)                                                    // include the caller's latest writes
	q, in, err := pl.question(question, func(string) *api.Problem { return nil }) // the asker has checked the caller
	if err != nil {
		return nil, err
	}
	return pl.explain(q, in, "")
}

func (pl *Placer) explain(q *policy.Question, in *policy.Input, note string) (json.RawMessage, error) {
	if q.Task == policy.TaskCopy && pl.Moves != nil {
		next, remark := pl.Moves.CopyInput(q)
		in, note = cmp.Or(next, in), strings.Trim(note+"; "+remark, "; ")
	}
	_, e, problems := q.Ask(pl.PolicySet(), in)
	if problems != nil {
		return nil, catalog.InvalidDocument("the question", problems)
	}
	cat := pl.Catalog.Current()
	yields := q.Task == policy.TaskPrimary && cat.Format >= engine.FormatSafety && pl.PolicySet().DependsOnCounts(in)
	if pinned := cat.Pinned(q.Group); yields && pinned != "" {
		note = strings.Trim(note+"; the primary is pinned to "+pinned+", so counts don't move it", "; ")
	}
	return api.Marshal(explained{e, pl.Self.Config.Name, note, yields})
}

// question parses a question and returns it with the local input for its task.
func (pl *Placer) question(text []byte, check func(group string) *api.Problem) (*policy.Question, *policy.Input, error) {
	q, problems := pl.policies.compiler.ReadQuestion(text)
	if problems != nil {
		return nil, nil, catalog.InvalidDocument("the question", problems)
	}
	if p := check(q.Group); p != nil {
		return nil, nil, p
	}
	cat := pl.Catalog.Current()
	if _, ok := cat.Group(q.Group); !ok {
		return nil, nil, api.UnknownGroup(q.Group)
	}
	if q.Policy != nil {
		stored, _ := cat.Policy(q.Policy.Name)
		if mistakes := q.Policy.Mistakes(stored.Document); mistakes != nil {
			return nil, nil, catalog.InvalidDocument("the question's policy", mistakes)
		}
	}
	if t, ok := cat.Task(q.Task); policy.KindOf(q.Task) == policy.KindApplication && (!ok || t.Group != q.Group) {
		return nil, nil, &api.Problem{Code: "not_found", Group: q.Group, Detail: fmt.Sprintf("the group %s has no task %q: define it first (PUT /v1/tasks/%s), or ask for primary, reader, backup, verify or copy", q.Group, q.Task, q.Task)}
	}
	in, err := pl.TaskInput(q.Group, q.Task)
	return q, &in, err
}
