package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

const timeoutsSchema = `
procedures:
  cancel: {private: true, body: pass}
  order: {params: {id: string}, body: "later cancel() in 1h id params.id"}
  remind: {params: {id: string}, body: "later cancel() in 1h id params.id run_as caller"}
  pay: {params: {id: string}, body: "forget params.id as found\nreturn found"}
  checkout: {params: {id: string}, body: "call order(id: params.id)"}
  pay_soon: {params: {id: string}, body: "later pay(id: params.id) in 1s id 'soon ' + params.id"}
`

const sharingProcedures = `
  extend: {params: {id: string}, body: "later cancel() in 2h id params.id shared"}
  settle: {params: {id: string}, body: "forget params.id shared as found\nreturn found"}
`

// timeouts is a group whose callers use equal ids for delayed calls.
type timeouts struct {
	tenants
	clerk, porter access.Who // they have a custom role, and no user
	ids           int
}

// makeSharedCalls returns a group in which callers try to end each other's calls, before and after it gets language 10.
func makeSharedCalls(t testing.TB) *primary {
	g := &timeouts{clerk: access.Who{Name: "clerk", Token: "u"}, porter: access.Who{Name: "porter", Token: "v"}}
	g.tenants = tenants{partGroup: partGroup{courier{primary: newPrimary(t, 105, 50)}}, test: t, app: access.Who{Name: "app", Token: "t"}}
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatTenants}))
	g.schema(timeoutsSchema, nil)
	member := []string{"member"}
	table := access.Table{On: true, Roles: []string{`{"role":"member","call":["*"]}`}, Callers: []access.Caller{
		{ID: "t", Name: "app", Roles: []string{access.Writer}}, {ID: "u", Name: "clerk", Roles: member}, {ID: "v", Name: "porter", Roles: member},
	}}
	g.order(entry.Encode(&entry.Access{Origin: g.origin(), TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	for n := range checkpoints + 1 {
		switch n {
		case 1: // the format alone changes nothing, because no schema could say shared yet
			g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatSafety}))
		case 2:
			g.order(entry.Encode(&entry.Language{Origin: g.origin(), TimeMillis: g.now, Version: lang.SafetyVersion}))
			g.schema(timeoutsSchema+sharingProcedures, nil)
			g.apart = true
		}
		g.acme, g.bolt, g.bob = g.signIn("ann", "acme"), g.signIn("ann", "bolt"), g.signIn("bob", "acme")
		g.othersCalls()
		g.ownCalls()
		if g.apart {
			g.sharedCalls()
		}
		g.checkpoint()
	}
	return g.primary
}

func (g *timeouts) call(procedure, id string) program.Typed {
	return g.typed(fmt.Sprintf(`{"procedure": %q, "params": {"id": %q}}`, procedure, id))
}

// store returns the id of a new call.
func (g *timeouts) store(by access.Who, procedure string) string {
	g.ids++
	id := fmt.Sprint("order ", g.ids)
	g.want(by, g.call(procedure, id), "null")
	return id
}

func (g *timeouts) othersCalls() {
	for _, c := range []struct{ owner, other access.Who }{
		{g.acme, g.bob}, {g.acme, g.bolt}, {g.acme, g.clerk}, {g.clerk, g.bob}, {g.clerk, g.porter}, {g.app, g.bob},
	} {
		for _, procedure := range []string{"order", "checkout"} {
			g.want(c.other, g.call(procedure, g.store(c.owner, "order")), g.byFormat("null", access.Code))
		}
		g.want(c.other, g.call("pay", g.store(c.owner, "order")), g.byFormat("true", access.Code))

		id := g.store(c.owner, "order")
		g.want(c.other, g.call("pay_soon", id), "null")
		g.now += 1500
		g.want(access.Who{}, timer.MakeCall("soon "+id), g.byFormat(timer.ResultCommitted, timer.ResultAborted))
		g.want(c.owner, g.call("pay", id), g.byFormat("false", "true"))
	}
}

func (g *timeouts) ownCalls() {
	for _, c := range []struct{ owner, ender access.Who }{
		{g.acme, g.signIn("ann", "acme")}, {g.clerk, g.clerk}, {g.acme, g.app}, {g.app, g.clerk},
	} {
		id := g.store(c.owner, "order")
		g.want(c.ender, g.call("order", id), "null")
		g.want(c.ender, g.call("pay", id), "true")
	}
}

func (g *timeouts) sharedCalls() {
	for _, procedure := range []string{"order", "remind"} {
		id := g.store(g.acme, procedure)
		g.want(g.bob, g.call("extend", id), "null")
		g.want(g.acme, g.call("pay", id), access.Code) // it is bob's now
		g.want(g.bolt, g.call("settle", id), "true")
	}
	for _, body := range []string{"forget 'a' shared", "later pay(id: 'a') in 1s id 'a' shared"} {
		_, refusal := program.ParseTransaction([]byte(`{"body": "`+body+`"}`), g.Compiled())
		if refusal == nil || !strings.Contains(refusal.Detail, "only a procedure can share") {
			g.test.Errorf("%s in a caller's own steps: %+v", body, refusal)
		}
	}
}
