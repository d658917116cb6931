package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/sql"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

const usersSchema = `
tables:
  members: {key: [tenant, user], columns: {tenant: {type: string}, user: {type: string}}}
  notes: {key: [tenant, n], columns: {tenant: {type: string}, n: {type: int}, author: {type: string, optional: true}}}
procedures:
  add:
    params: {tenant: string, n: int}
    body: |
      upsert notes {tenant: params.tenant, n: params.n, author: caller.user}
      return [caller.name, caller.user, caller.claims]
`

const usersRole = `{"role":"member","holds":true,"lookups":{"membership":{"table":"members","key":["row.tenant","caller.user"]}},` +
	`"write":[{"table":"notes","when":"membership != null"}],"call":[{"procedure":"add","rows":{"notes":"membership != null"}}]}`

// makeUsers returns a group in which two users of one token write on every path: as members, in the
// other's tenant, and after their memberships have ended.
func makeUsers(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 91, 50)}}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatUpkeep}))
	p.schema(usersSchema, nil)
	table := access.Table{On: true, Callers: []access.Caller{{ID: "t", Name: "app", Roles: []string{access.Writer}}}, Roles: []string{usersRole}}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	var pool sql.Pool
	defer pool.Close()

	send := func(by access.Who, key string, op program.Typed) outcome.Outcome {
		it := entry.Item{ID: entry.ID{Key: key, Caller: by.Name}, Token: by.Token, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
		return p.order(entry.AppendBatch(nil, &entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: []entry.Item{it}}))[0].Outcome
	}
	body := func(format string, args ...any) program.Typed {
		return p.typed(fmt.Sprintf(`{"body": %q}`, fmt.Sprintf(format, args...)))
	}
	// evaluate does what a node does with a statement whose caller's role looks up a membership.
	evaluate := func(by access.Who, key, tenant, text string) program.Typed {
		tx, err := sql.ParseTransaction(fmt.Appendf(nil, `{"statements": [{"sql": %q}]}`, text))
		p.must(err)
		view, err := p.View()
		p.must(err)
		defer view.Close()
		d := view.Draft(engine.DraftOptions{ID: entry.ID{Key: key, Caller: by.Name}, TimeMillis: p.now, Access: engine.AccessPrint(table.Append(nil))})
		members := view.Compiled().Table("members")
		d.Use(view.Compiled().Table("notes"), true)
		d.LookedUp(members, keyspace.AppendRowKey(nil, members, []value.Value{value.OfString(tenant), value.OfString(by.User().Name)}))
		done, err := pool.Evaluate(d, tx, sql.Options{}, false)
		p.must(err)
		return done.Typed
	}
	want := func(code string, o outcome.Outcome) {
		t.Helper()
		if o.Code != code || o.Committed != (code == "") {
			t.Fatalf("want the code %q, got %+v", code, o)
		}
	}

	app, tenants := access.Who{Name: "app", Token: "t"}, []string{"acme", "bolt"}
	for n := range 2 * (checkpoints + 1) {
		name, own, other := []string{"ann@acme.example", "Bob Ö/1"}[n%2], tenants[n%2], tenants[1-n%2]
		s := access.Session{Role: "member", ExpiresMillis: p.now + 60_000, User: access.User{Name: name, Claims: `{"tenant":"` + own + `"}`}}
		user := access.Who{Name: access.UserCaller("app", name), Token: s.TokenID("t")}
		id := func(what string) string { return fmt.Sprint(what, n/2) } // both users have the same
		add := func(tenant string, i int) program.Typed {
			return body("call add(tenant: '%s', n: %d) as r\nreturn r", tenant, 10*n+i)
		}
		hold := func(what string, op program.Typed) outcome.Outcome {
			return p.operate(participant.Prepare{Attempt: fmt.Sprint(what, n), ID: entry.ID{Key: id(what), Caller: user.Name}, Token: user.Token, Program: op}.Operation())
		}
		read := fmt.Sprintf("select author from notes where tenant = '%s' and n = %d", own, 10*n)

		want("", send(app, fmt.Sprint("join", n), body("insert members {tenant: '%s', user: '%s'}", own, name)))
		want("", send(user, id("claim"), body("insert notes {tenant: caller.claims.tenant, n: %d, author: caller.user}", 10*n)))
		want("", send(user, id("add"), add(own, 1)))
		want(access.Code, send(user, id("trespass"), add(other, 2)))
		want("", send(user, id("later"), body("later add(tenant: '%s', n: %d) in 0s id 'early'\nlater add(tenant: '%[1]s', n: %[3]d) in 0s id 'late'", own, 10*n+3, 10*n+4)))
		p.operate(timer.MakeCall("early"))
		want("", send(user, id("sql"), evaluate(user, id("sql"), own, fmt.Sprintf("insert into notes (tenant, n) values ('%s', %d)", own, 10*n+5))))
		want("", hold("held", add(own, 6)))
		stale := evaluate(user, id("stale"), own, read)

		want("", send(app, fmt.Sprint("leave", n), body("delete members['%s', '%s']", own, name)))
		if o := send(user, id("stale"), stale); o.Committed || !strings.Contains(o.Message, "other transactions") {
			t.Fatalf("SQL from before the end of a membership: %+v", o)
		}
		want("", send(user, id("add"), add(own, 1))) // as recorded
		want(access.Code, send(user, id("after"), add(own, 7)))
		want(access.Code, hold("refused", add(own, 8)))
		p.operate(timer.MakeCall("late"))
		want("", p.operate(participant.Decide{Attempt: fmt.Sprint("held", n), Commit: true}.Operation()))
		o := send(app, fmt.Sprint("list", n), body("forget 'late'\nscan notes as all\nreturn all.filter(r, r.n / 10 == %d).map(r, r.n %% 10)", n))
		if string(o.Result) != "[0,1,3,5,6]" {
			t.Fatalf("%s has written %s %s", name, o.Result, o.Message)
		}
		if n%2 == 1 {
			p.checkpoint()
		}
	}
	return p.primary
}
