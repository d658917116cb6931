package access

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Sender returns a caller with its present rights for procedures. A delayed call keeps that, and runs
// with these rights however the caller's token and roles change. The stored form has the caller's
// name and token, and a Table with only this caller.
func (j *Judge) Sender(who Who) string {
	own := Table{On: j.table.Restricts(who)}
	id, _ := SplitTokenID(who.Token)
	if c, known := j.Find(Who{Name: TokenName(who.Name), Token: id}); known {
		own.Callers = []Caller{c}
	}
	for _, name := range slices.Sorted(slices.Values(j.table.RolesOf(who))) {
		r := j.parsed[name]
		if !own.On || r == nil {
			continue
		}
		kept := Role{Name: r.Name, Group: r.Group, Call: r.Call, Users: r.Users, Lookups: r.Lookups}
		if j.counters { // checkSkip asks for the right to write all rows
			kept.Write = slices.DeleteFunc(slices.Clone(r.Write), func(w Rule) bool { return w.When != "" })
		}
		if len(kept.Call)+len(kept.Write) > 0 {
			text, _ := json.Marshal(&kept) // it has only texts
			own.Roles = append(own.Roles, Stamp(string(text), r.appliedMillis))
		}
	}
	return string(own.Append(record.AppendTexts(nil, who.Name, who.Token)))
}

// Later tells a call that runs as its caller which conditions on rows apply now.
func (g *guarded) Later(c *program.Call) (*program.Abort, error) {
	if c.AsCaller && g.pass.limited != nil {
		c.Within = g.pass.limited.CallWith(g.pass.frame.Slots[paramsSlot])
	}
	return g.State.Later(c)
}

// PrivateSender extends a sender for a private procedure. No rule can name that, so it keeps the
// conditions on rows of the call within which it was delayed. within is nil if there were none.
func PrivateSender(sender string, within *program.Call) (string, *program.Abort) {
	if within == nil {
		within = &program.Call{}
	}
	if !within.Params.TooLarge() {
		if params := value.AppendBinary(nil, within.Params); len(params) <= program.MaxCallParamBytes {
			return string(record.AppendTexts([]byte(program.BySchema), within.Procedure, string(params))) + sender, nil
		}
	}
	return "", &program.Abort{Code: program.CodeLimitExceeded, Message: fmt.Sprintf(
		"the delayed call keeps the params of %s for the caller's conditions, so they have at most %d bytes; send less at once", within.Procedure, program.MaxCallParamBytes)}
}

// SplitSender reverses PrivateSender. within is nil for any other sender, and has no procedure if there
// were no conditions.
func SplitSender(stored string) (sender string, within *program.Call, err error) {
	rest, private := strings.CutPrefix(stored, program.BySchema)
	if !private {
		return stored, nil, nil
	}
	d := record.NewStrictDecoder([]byte(rest))
	within = &program.Call{Procedure: d.Text()}
	if within.Params, _, err = value.DecodeBinary([]byte(d.Text())); err != nil || d.Failed() {
		return "", nil, fmt.Errorf("%w: the sender of a private call", ErrCorrupt)
	}
	return string(d.Rest()), within, nil
}

// AsGroup reports whether a delayed call with a stored sender runs as the group.
func AsGroup(stored string) bool {
	return stored == "" || stored == program.BySchema || strings.HasPrefix(stored, boundedGroup)
}

// IsSender reports whether a delayed call could run with a sender that a client has brought. The answer
// is part of the meaning of the log, so a new version of tables may pass only in a new format.
func IsSender(stored string) bool {
	if AsGroup(stored) {
		return true
	}
	sender, within, err := SplitSender(stored)
	if err != nil {
		return false
	}
	if within != nil && within.Procedure != "" && within.Params.Kind() != value.Map {
		return false
	}
	d := record.NewStrictDecoder([]byte(sender))
	d.Text() // the name
	d.Text() // the token
	if d.Failed() {
		return false
	}
	t, err := Decode(d.Rest())
	return err == nil && !t.BindsTokens // Sender never writes that mode
}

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
		maps.Copy(j.parsed, s.roles[document].parsed)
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

// OwnersDiffer reports whether a caller is not a stored sender, and one of the two is a user.
func OwnersDiffer(stored string, who Who) bool {
	owner := ""
	if sender, _, _ := SplitSender(stored); !AsGroup(stored) {
		d := record.NewStrictDecoder([]byte(sender))
		owner = d.Text()
	}
	return owner != who.Name && (TokenName(owner) != owner || TokenName(who.Name) != who.Name)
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
