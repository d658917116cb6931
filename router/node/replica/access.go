package replica

import (
	"cmp"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Rules are a group's access rules, compiled for one directory and one schema.
type Rules struct {
	directory   *callers.Directory
	format      uint32 // of the group
	language    uint32
	fingerprint uint64 // fingerprint of the access table
	*access.Judge
}

// rulesFor returns the access rules for a schema. They come from the catalog, which learns of changes
// before the group's log does.
func (c *Replica) rulesFor(compiled *program.Compiled) *Rules {
	d, format := c.set.Hooks.Directory(), c.State.Position().Format
	last := c.rules.Load()
	fits := last != nil && last.format == format && last.For(compiled)
	if fits && last.directory == d {
		return last
	}
	current := d
	if format >= engine.FormatUpkeep { // this node's catalog may learn of the switch later
		current = d.WithFunctions()
	}
	table := current.Table(c.Group)
	env := c.language()
	next := &Rules{directory: d, format: format, language: env.Version(), fingerprint: engine.AccessPrint(table.Append(nil))}
	// Each revision of the catalog has a new directory, even after a record of the audit log. Roles take milliseconds to compile.
	if fits && last.language == next.language && last.fingerprint == next.fingerprint {
		next.Judge = last.Judge
	} else {
		next.Judge = access.NewJudge(&table, compiled, env, format >= engine.FormatGuards).WithUpkeep(format >= engine.FormatUpkeep)
	}
	c.rules.Store(next)
	return next
}

// Admit is that of the log, but also refuses what the log leaves to nodes.
func (r *Rules) Admit(rq *access.Request) (*access.Pass, *program.Abort) {
	pass, abort := r.Judge.Admit(rq)
	if abort == nil {
		abort = r.Withholds(rq, pass)
	}
	if abort != nil {
		return nil, abort
	}
	return pass, nil
}

// Survey lists what roles of an access table permit with the present schema.
func (c *Replica) Survey(table *access.Table, roles []string) access.Survey {
	format := c.State.Position().Format
	return access.NewJudge(table, c.State.Compiled(), c.language(), format >= engine.FormatGuards).WithUpkeep(format >= engine.FormatUpkeep).Survey(roles)
}

// language returns the group's version of the language.
func (c *Replica) language() *lang.Env {
	if env, err := c.Env.At(c.State.Position().Language); err == nil {
		return env
	}
	return c.Env // nothing was applied yet
}

// CheckRole checks a role against the group's language and schema. Its names mean what they meant at a time.
func (c *Replica) CheckRole(role []byte, appliedMillis int64) []tree.Problem {
	env := c.language()
	r, problems := access.ParseIn(env.Version(), role)
	if problems == nil {
		problems = r.AppliedAt(appliedMillis).Check(c.State.Compiled(), env)
	}
	return problems
}

// Judge checks a transaction before it is ordered. Only a caller with the right to send it learns what
// depends on rows.
func (c *Replica) Judge(who access.Who, t *program.Typed) api.Judgement {
	answer := c.judgeAccess(who, t)
	answer.HasQuota = c.HasQuota()
	if answer.Refusal == nil {
		answer.Unfit = cmp.Or(c.checkFormat(t), c.checkDefaults(t))
		answer.Audited = c.audited(who, t)
	}
	return answer
}

// audited describes a batch of a run, or of an admin's import, for the audit log. The imports of
// applications would push all else out of it.
func (c *Replica) audited(who access.Who, t *program.Typed) *api.AuditedBatch {
	d := c.set.Hooks.Directory()
	mayBeRun := program.IsOver(t.Source) || program.IsSQL(t.Source) && !program.IsDirect(t.Source)
	if !d.On || !mayBeRun && !(program.IsImport(t.Source) && d.Find(who).May(callers.Administer, c.Group)) {
		return nil
	}
	p := programOf(c.State.Compiled(), t)
	if p == nil {
		return nil
	}
	params, err := p.DecodeParams(t.Params)
	param := func(name string) value.Value {
		at, _ := p.ParamsType.Shape.Index(name)
		return params.Field(at)
	}
	switch {
	case err != nil:
	case p.IsSQL():
		if ev := p.Evaluation(params); ev != nil && ev.Batch != nil && !ev.Batch.Status {
			return &api.AuditedBatch{Action: "post run", Target: fmt.Sprintf("%s, run %d", ev.Batch.Title, ev.Batch.Before.Run)}
		}
	case p.Over != nil && p.Over.Batch(params).Rows > 0:
		return &api.AuditedBatch{Action: "post run", Target: fmt.Sprintf("%s over %s, run %d", p.Over.Procedure.Name, p.Over.Table.Name, p.Over.Batch(params).Run)}
	case p.Over == nil && !param("dry_run").Bool():
		id := param("id").Str()
		return &api.AuditedBatch{Action: "post import", Target: p.ImportsInto().Name + "/" + id, Last: id == "" || param("done").Bool()}
	}
	return nil
}

func (c *Replica) judgeAccess(who access.Who, t *program.Typed) api.Judgement {
	pos := c.State.Position()
	answer := api.Judgement{Named: pos.Access > 0 && who.Name != "" || who.IsTask()}
	guarded := pos.Format >= engine.FormatGuards // otherwise, the log lacks some checks
	if !guarded {
		answer.Refusal = forgery(programOf(c.State.Compiled(), t))
	}
	if !c.set.Hooks.Directory().Restricts(who) {
		return answer
	}
	// All nodes support callers by now, and a new group's log may get the access table before it gets
	// this transaction.
	answer.Named = who.Name != ""
	compiled := c.State.Compiled()
	j := c.rulesFor(compiled)
	logAgrees := pos.AccessPrint == j.fingerprint
	if _, known := j.Find(who); !known {
		answer.Certain = logAgrees
	}
	now := c.set.Self.Clock.Now().UnixMilli()
	_, session := access.SplitTokenID(who.Token)
	if session.ExpiresMillis != 0 && now >= session.ExpiresMillis { // it has ended during a stream
		answer.Refusal = &program.Refusal{Status: 401, Code: "unauthenticated", Detail: callers.ErrSessionExpired.Error()}
		return answer
	}
	if answer.Refusal != nil {
		return answer
	}
	if j.Free(who, now) {
		answer.Cover = api.CoversAll
		return answer
	}
	rq := access.Request{Who: who, NowMillis: now, Program: programOf(compiled, t), Inline: t.Proc < 0, Meter: &lang.Meter{Limit: program.CostLimit}, Lookups: new(access.Lookups)}
	if rq.Program == nil {
		return answer // typed against another schema, so execution decides
	}
	var err error
	if rq.Params, err = rq.Program.DecodeParams(t.Params); err != nil {
		return answer
	}
	pass, abort := j.Judge.Admit(&rq)
	if abort == nil {
		if own := cmp.Or(j.Withholds(&rq, pass), j.Probes(&rq, pass)); own != nil {
			// The log would run it, so it is unfit for a first attempt, and a later one stays uncertain.
			answer.Refusal, answer.Unfit = forbidden(own), forbidden(own)
			return answer
		}
	}
	switch {
	case abort != nil:
	case pass.LimitsRows():
		answer.Cover = api.CoversSomeRows
	case rq.Program.NamesCaller:
		answer.Cover = api.CoversAsItself
	default:
		answer.Cover = api.CoversAll
	}
	if abort != nil {
		answer.Refusal, answer.Certain = j.forbidden(who, abort), logAgrees
		if session.Role != "" {
			answer.Refusal.Detail += "; this session has only the role " + session.Role
		}
	} else if !guarded {
		if abort := j.Sheds(&rq); abort != nil {
			answer.Refusal = forbidden(abort)
		}
	}
	return answer
}

// EpochEnded reports whether this node's replica of a group knows that a caller holds its task no longer.
func (rs *Set) EpochEnded(group string, who access.Who) bool {
	c := rs.Get(group)
	return c != nil && c.epochEnded(who)
}

func (c *Replica) epochEnded(who access.Who) bool {
	if !who.IsTask() {
		return false
	}
	now := c.State.Tasks()
	_, epoch := access.SplitHolderID(who.Token)
	return epoch <= now.Epoch && !engine.Holds(now.List, who) // the replica may be behind the holder's
}

// programOf returns the program of a transaction, or nil if it doesn't fit the schema.
func programOf(compiled *program.Compiled, t *program.Typed) (p *program.Program) {
	switch {
	case compiled == nil:
	case t.Proc < 0:
		p, _ = engine.CompileSource(compiled, t.Source)
	case t.Proc < len(compiled.Procs):
		p = compiled.Procs[t.Proc]
	}
	return p
}

func forgery(p *program.Program) *program.Refusal {
	if p == nil || p.Forges() == nil {
		return nil
	}
	return &program.Refusal{Status: 422, Code: program.CodeInvalid, Detail: p.Forges().Step + ": " + p.Forges().Message}
}

// forbidden adds the reason to a refusal if a rule of the caller's roles doesn't apply.
func (r *Rules) forbidden(who access.Who, a *program.Abort) *program.Refusal {
	refusal := forbidden(a)
	refusal.Detail += r.Why(who)
	return refusal
}

func forbidden(a *program.Abort) *program.Refusal {
	return &program.Refusal{Status: 403, Code: access.Code, Detail: a.Message}
}
