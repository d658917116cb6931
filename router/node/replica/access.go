package replica

import (
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/router"
	"lockstep/router/callers"
)

// judges keeps the judge of a group: by the catalog, which is told sooner than the log.
type judges struct{ last atomic.Pointer[Rules] }

type Rules struct {
	directory *callers.Directory
	print     uint64 // of the table
	*access.Judge
}

// judge judges by what the catalog says now, and the schema.
func (c *Replica) judge(compiled *program.Compiled) *Rules {
	d := c.directory()
	if last := c.judges.last.Load(); last != nil && last.directory == d && last.For(compiled) {
		return last
	}
	table := d.Table(c.Group)
	next := &Rules{directory: d, print: engine.AccessPrint(table.Append(nil)), Judge: access.NewJudge(&table, compiled, c.spoken())}
	c.judges.last.Store(next)
	return next
}

// spoken is the version of the language that the group speaks.
func (c *Replica) spoken() *lang.Env {
	if env, err := c.Env.At(c.State.Position().Language); err == nil {
		return env
	}
	return c.Env // nothing was applied yet
}

// CheckRole tells what is wrong with a role in the group: in its language, and by its schema.
func (c *Replica) CheckRole(role []byte) []tree.Problem {
	env := c.spoken()
	r, problems := access.ParseIn(env.Version(), role)
	if problems == nil {
		problems = r.Check(c.State.Compiled(), env)
	}
	return problems
}

// Judge judges a transaction before it is ordered.
func (c *Replica) Judge(who access.Who, t *program.Typed) router.Judgement {
	pos := c.State.Position()
	answer := router.Judgement{Named: pos.Access > 0 && who.Name != ""}
	if !c.directory().On {
		return answer
	}
	// All programs know callers by now, and a new group's log may be told of them any
	// moment, before this transaction has its turn.
	answer.Named = who.Name != ""
	compiled := c.State.Compiled()
	j := c.judge(compiled)
	now := c.now().UnixMilli()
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
		return answer // typed against another schema: execution judges
	}
	var err error
	if rq.Params, err = rq.Program.DecodeParams(t.Params); err != nil {
		return answer
	}
	if _, abort := j.Admit(&rq); abort != nil {
		answer.Refusal, answer.Certain = forbidden(abort), pos.AccessPrint == j.print
	}
	return answer
}

func forbidden(a *program.Abort) *program.Refusal {
	return &program.Refusal{Status: 403, Code: access.Code, Detail: a.Message}
}
