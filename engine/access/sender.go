package access

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/record"
)

// Sender returns a caller with its present rights for procedures. A delayed call keeps that, and runs
// with these rights however the caller's token and roles change. The stored form has the caller's
// name and token, and a Table with only this caller.
func (j *Judge) Sender(who Who) string {
	own := Table{On: j.table.On}
	id, _ := SplitTokenID(who.Token)
	if c, known := j.Find(Who{Name: who.Name, Token: id}); known {
		own.Callers = []Caller{c}
	}
	for _, name := range slices.Sorted(slices.Values(j.table.RolesOf(who))) {
		if r := j.parsed[name]; own.On && r != nil && len(r.Call) > 0 {
			calls, _ := json.Marshal(&Role{Name: r.Name, Group: r.Group, Call: r.Call}) // it has only texts
			own.Roles = append(own.Roles, Stamp(string(calls), r.appliedMillis))
		}
	}
	return string(own.Append(record.AppendTexts(nil, who.Name, who.Token)))
}

// AsGroup reports whether a delayed call with a stored sender runs as the group.
func AsGroup(stored string) bool { return stored == "" || stored == program.BySchema }

// Senders judges the senders of delayed calls. Many share a role, so it keeps the compiled ones, which
// affects no result. It is not safe for concurrent use.
type Senders struct {
	schema *program.Compiled
	roles  map[string]*Judge // by stored document; each has only that role
}

// Judge reverses Judge.Sender. The rights don't expire: judge them at the time 0.
func (s *Senders) Judge(stored string, c *program.Compiled) (Who, *Judge, error) {
	d := record.NewStrictDecoder([]byte(stored))
	who := Who{Name: d.Text(), Token: d.Text()}
	if d.Failed() {
		return who, nil, fmt.Errorf("%w: the sender of a delayed call", ErrCorrupt)
	}
	t, err := Decode(d.Rest())
	if err != nil {
		return who, nil, err
	}
	if s.schema != c || len(s.roles) > MaxRoles {
		s.schema, s.roles = c, map[string]*Judge{}
	}
	j := NewJudge(&Table{On: t.On, Callers: t.Callers}, c, c.Env(), true)
	for _, document := range t.Roles {
		if s.roles[document] == nil {
			s.roles[document] = NewJudge(&Table{Roles: []string{document}}, c, c.Env(), true)
		}
		maps.Copy(j.roles, s.roles[document].roles)
	}
	return who, j, nil
}

// SentBy reports whether a stored sender is a caller, in the same role if that has a session.
func SentBy(stored string, who Who) bool {
	d := record.NewStrictDecoder([]byte(stored))
	name, token := d.Text(), d.Text()
	_, then := SplitTokenID(token)
	_, now := SplitTokenID(who.Token)
	return !d.Failed() && name == who.Name && then.Role == now.Role
}

// Sheds returns a refusal if a later step in a caller's own steps would get around its rights. That
// can happen before format 7, where such a call runs as the group. It is for routers, and assumes
// that Admit has accepted the request.
func (j *Judge) Sheds(rq *Request) *program.Abort {
	if !rq.Inline || j.Free(rq.Who, rq.NowMillis) {
		return nil
	}
	always := func(procedure string) bool {
		return slices.ContainsFunc(j.rightsAt(rq.Who, rq.NowMillis), func(r *rights) bool {
			return slices.ContainsFunc(r.call, func(c callRule) bool { return c.name == All || c.name == procedure && c.when == nil })
		})
	}
	delaysOthers := func(p *program.Program) bool {
		return slices.ContainsFunc(p.Delays(), func(d program.Delay) bool { return !always(d.Procedure) })
	}
	for _, delay := range rq.Program.Delays() {
		at, _ := j.schema.Procedure(delay.Procedure)
		called := j.schema.Procs[at]
		if called.NamesCaller || delaysOthers(called) || slices.ContainsFunc(called.Reached(), delaysOthers) {
			return refuse(delay.Step, rq.Name+" may not delay "+called.Name+", because it depends on its caller and would run as the group; "+
				"put the step into a procedure, or run lockstep cluster format 7, from which it runs as its caller")
		}
	}
	return nil
}
