package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// makeRestoredCalls returns a group that takes back the delayed calls of two tenants, and refuses all
// that it could not have stored itself.
func makeRestoredCalls(t testing.TB) *primary {
	g := &tenants{partGroup: partGroup{courier{primary: newPrimary(t, 85, 50)}}, test: t, app: access.Who{Name: "app", Token: "t"}}
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatTenants}))
	g.schema(tenantsSchema, nil)
	table := access.Table{On: true, Callers: []access.Caller{{ID: "t", Name: "app", Roles: []string{access.Writer}}}, Roles: []string{tenantsRole}}
	g.order(entry.Encode(&entry.Access{Origin: g.origin(), TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	for n := range checkpoints {
		g.acme, g.bolt = g.signIn("ann", fmt.Sprint("acme", n)), g.signIn("ann", "bolt")
		g.restoreCall(fmt.Sprint("id", n))
		g.want(g.app, g.typed(`{"steps": [{"get": {"table": "prices", "key": ["'acme`+fmt.Sprint(n)+`'", "'late'"], "as": "p"}}], "return": "p.name"}`), "late")
		g.checkpoint()
	}
	return g.primary
}

// storedCall returns a call as a restoration would get it.
func (g *tenants) storedCall(id string) program.Call {
	view, err := g.View()
	g.must(err)
	defer view.Close()
	return view.Timers().Call(id).Call
}

func (g *tenants) restoreCall(id string) {
	remind := g.typed(`{"procedure": "remind", "params": {"id": "` + id + `"}}`)
	calm := g.typed(`{"procedure": "calm", "params": {"id": "` + id + `"}}`)
	g.want(g.acme, remind, "null")
	call := g.storedCall(id)
	put := func(r timer.Restoration, code string) {
		g.test.Helper()
		r.ID, r.Revision = id, call.Revision
		if o := g.operate(timer.Put(r)); o.Code != code {
			g.test.Errorf("restoring %s got %q (%s), want %q", id, o.Code, o.Message, code)
		}
	}
	stored := string(timer.Export(&call))
	put(timer.Restoration{Stored: stored}, program.CodeConflict)
	put(timer.Restoration{Stored: stored, Replaces: call.Revision}, "")
	put(timer.Restoration{Replaces: call.Revision + 1}, program.CodeConflict)
	put(timer.Restoration{Replaces: call.Revision}, "")

	g.want(g.bolt, remind, "null") // the other tenant has taken the id
	put(timer.Restoration{Stored: stored, Replaces: g.storedCall(id).Revision}, access.Code)
	g.want(g.bolt, calm, "null")

	laterTable := (&access.Table{}).Append(nil)
	laterTable[0]++
	wrongParams, _ := value.OfMap([]value.Value{value.OfString("name")}, []value.Value{value.OfInt(1)})
	for _, spoil := range []func(*program.Call){
		func(c *program.Call) { c.Procedure = "gone" },
		func(c *program.Call) { c.Params = wrongParams },
		func(c *program.Call) { c.Params = value.OfInt(1) },
		func(c *program.Call) { c.Retry.Attempts = 0 },
		func(c *program.Call) { c.DueMillis = 1 << 62 },
		func(c *program.Call) { c.Sender = c.Sender[:len(c.Sender)/2] },
		func(c *program.Call) { c.Sender = string(record.AppendTexts(nil, "ann", "t")) + string(laterTable) },
	} {
		spoilt := call
		spoil(&spoilt)
		put(timer.Restoration{Stored: string(timer.Export(&spoilt))}, program.CodeInvalid)
	}
	put(timer.Restoration{Stored: stored[:len(stored)-1]}, program.CodeInvalid)
	put(timer.Restoration{Stored: stored + "\x00"}, program.CodeInvalid)

	put(timer.Restoration{Stored: stored}, "")
	g.want(g.bolt, calm, access.Code) // it is the first tenant's again
	g.want(g.acme, calm, "null")

	g.now += 3_700_000
	put(timer.Restoration{Stored: stored}, timer.CodeOverdue)
	put(timer.Restoration{Stored: stored, Overdue: true}, "")
	g.operate(timer.MakeCall(id))
}

// makeForgottenCalls returns a group that forgets a delayed call only at the revision that was read.
func makeForgottenCalls(t testing.TB) *primary {
	g := &tenants{partGroup: partGroup{courier{primary: newPrimary(t, 86, 50)}}, test: t}
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatTenants}))
	g.schema(tenantsSchema, nil)
	g.app = access.Who{Name: "app", Token: "t"}
	table := access.Table{On: true, Callers: []access.Caller{{ID: "t", Name: "app", Roles: []string{access.Writer}}}, Roles: []string{tenantsRole}}
	g.order(entry.Encode(&entry.Access{Origin: g.origin(), TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	for n := range checkpoints {
		id, ann := fmt.Sprint("id", n), g.signIn("ann", "acme")
		forget := func(revision uint64, code string) {
			if o := g.operate(timer.ForgetIf(id, revision)); o.Code != code {
				t.Errorf("forgetting %s got %q (%s), want %q", id, o.Code, o.Message, code)
			}
		}
		remind := g.typed(`{"procedure": "remind", "params": {"id": "` + id + `"}}`)
		g.want(ann, remind, "null")
		read := g.storedCall(id).Revision
		g.want(ann, remind, "null")
		forget(read, program.CodeConflict)
		forget(g.storedCall(id).Revision, "")
		forget(read, timer.CodeUnknownCall)
		g.checkpoint()
	}
	return g.primary
}
