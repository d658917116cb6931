package replica

import (
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router"
	"lockstep/router/callers"
)

// Rules are a group's access rules, compiled for one directory and one schema.
type Rules struct {
	directory   *callers.Directory
	fingerprint uint64 // fingerprint of the access table
	*access.Judge
}

// rulesFor returns the access rules for a schema. They come from the catalog, which learns of changes
// before the group's log does.
func (c *Replica) rulesFor(compiled *program.Compiled) *Rules {
	d := c.set.Hooks.Directory()
	if last := c.rules.Load(); last != nil && last.directory == d && last.For(compiled) {
		return last
	}
	table := d.Table(c.Group)
	next := &Rules{directory: d, fingerprint: engine.AccessPrint(table.Append(nil)), Judge: access.NewJudge(&table, compiled, c.language())}
	c.rules.Store(next)
	return next
}

// language returns the group's version of the language.
func (c *Replica) language() *lang.Env {
	if env, err := c.Env.At(c.State.Position().Language); err == nil {
		return env
	}
	return c.Env // nothing was applied yet
}

// CheckRole checks a role against the group's language and schema.
func (c *Replica) CheckRole(role []byte) []tree.Problem {
	env := c.language()
	r, problems := access.ParseIn(env.Version(), role)
	if problems == nil {
		problems = r.Check(c.State.Compiled(), env)
	}
	return problems
}

// Judge checks the caller's access before a transaction is ordered.
func (c *Replica) Judge(who access.Who, t *program.Typed) router.Judgement {
	pos := c.State.Position()
	answer := router.Judgement{Named: pos.Access > 0 && who.Name != ""}
	if !c.set.Hooks.Directory().On {
		return answer
	}
	// All nodes support callers by now, and a new group's log may get the access table before it gets
	// this transaction.
	answer.Named = who.Name != ""
	compiled := c.State.Compiled()
	j := c.rulesFor(compiled)
	now := c.set.Self.Clock.Now().UnixMilli()
	_, session := access.SplitTokenID(who.Token)
	if session.ExpiresMillis != 0 && now >= session.ExpiresMillis { // it has ended during a stream
		answer.Refusal = &program.Refusal{Status: 401, Code: "unauthenticated", Detail: callers.ErrSessionExpired.Error()}
		return answer
	}
	if compiled == nil || j.Free(who, now) {
		return answer
	}
	rq := access.Request{Who: who, NowMillis: now, Inline: t.Proc < 0, Meter: &lang.Meter{Limit: program.CostLimit}}
	if rq.Inline {
		rq.Program, _ = compiled.Inline(t.Source)
	} else if t.Proc < len(compiled.Procs) {
		rq.Program = compiled.Procs[t.Proc]
	}
	if rq.Program == nil {
		return answer // typed against another schema, so execution decides
	}
	var err error
	if rq.Params, err = rq.Program.DecodeParams(t.Params); err != nil {
		return answer
	}
	if _, abort := j.Admit(&rq); abort != nil {
		answer.Refusal, answer.Certain = forbidden(abort), pos.AccessPrint == j.fingerprint
		if session.Role != "" {
			answer.Refusal.Detail += "; this session has only the role " + session.Role
		}
	}
	return answer
}

func forbidden(a *program.Abort) *program.Refusal {
	return &program.Refusal{Status: 403, Code: access.Code, Detail: a.Message}
}
