package golden

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

const tenantsSchema = `
tables:
  members: {key: [user], columns: {user: {type: string}}}
  items: {key: [name], columns: {name: {type: string}}}
  prices: {key: [tenant, name], columns: {tenant: {type: string}, name: {type: string}}}
topics: {news: {}}
procedures:
  price:
    params: {name: string}
    body: |
      upsert prices {tenant: caller.claims.tenant, name: params.name}
      return caller.claims.tenant
  remind:
    params: {id: string}
    body: |
      later price(name: 'late') in 1h id params.id run_as caller
  calm:
    params: {id: string}
    body: forget params.id
  calm_later:
    params: {id: string, hops: int}
    body: |
      if params.hops == 0:
        forget params.id
      else:
        later calm_later(id: params.id, hops: params.hops - 1) in 1s id 'calm'
`

const tenantsRole = `{"role":"member","lookups":{"membership":{"table":"members","key":["caller.user"]}},` +
	`"call":["*"],"write":["items"],"append":["news"],"files":{"write":["shared/"],"when":"membership != null"}}`

// tenants is a group in which ann works for two tenants, and bob for one of them.
type tenants struct {
	partGroup
	test                 testing.TB
	app, acme, bolt, bob access.Who
	apart                bool // the group has engine.FormatTenants
}

// makeTenants returns a group whose users send equal ids of each kind, before and after it gets format 9.
func makeTenants(t testing.TB) *primary {
	g := &tenants{partGroup: partGroup{courier{primary: newPrimary(t, 97, 50)}}, test: t, app: access.Who{Name: "app", Token: "t"}}
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatUpkeep}))
	g.schema(tenantsSchema, nil)
	table := access.Table{On: true, Callers: []access.Caller{{ID: "t", Name: "app", Roles: []string{access.Writer}}}, Roles: []string{tenantsRole}}
	g.order(entry.Encode(&entry.Access{Origin: g.origin(), TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	for n := range checkpoints + 1 {
		if n == 2 {
			g.raise("id1")
		}
		g.acme, g.bolt, g.bob = g.signIn("ann", "acme"), g.signIn("ann", "bolt"), g.signIn("bob", "acme")
		id := fmt.Sprint("id", n)
		g.transactions(id)
		g.messages(id)
		g.delayedCalls(id)
		g.imports(id)
		g.runs(n + 1)
		g.uploads(id)
		g.checkpoint()
	}
	return g.primary
}

func (g *tenants) signIn(user, tenant string) access.Who {
	s := access.Session{Role: "member", ExpiresMillis: g.now + 60_000, User: access.User{Name: user, Claims: `{"tenant":"` + tenant + `"}`}}
	return access.Who{Name: access.UserCaller("app", user), Token: s.TokenID("t")}
}

func (g *tenants) sendAs(by access.Who, key string, op program.Typed) outcome.Reply {
	it := entry.Item{
		ID: entry.ID{Key: key, Caller: by.Name}, Token: by.Token, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source,
	}
	return g.order(entry.AppendBatch(nil, &entry.Batch{Origin: g.origin(), TimeMillis: g.now, SchemaVersion: g.Compiled().Version, Items: []entry.Item{it}}))[0]
}

// want runs a new transaction, whose code or result must have a part. It returns the result.
func (g *tenants) want(by access.Who, op program.Typed, part string) []byte {
	g.test.Helper()
	o := g.sendAs(by, fmt.Sprint("new", g.sequence), op).Outcome
	if !strings.Contains(o.Code+string(o.Result), part) {
		g.test.Errorf("%s got %s%s %s, want %s", by.Name, o.Result, o.Code, o.Message, part)
	}
	return o.Result
}

// byFormat chooses what the group's format should give.
func (g *tenants) byFormat(before, apart string) string {
	if g.apart {
		return apart
	}
	return before
}

const priceOne = `{"procedure": "price", "params": {"name": "one"}}`

func newsWith(id string) program.Typed {
	return topic.Append("news", []topic.Draft{{ID: id, Value: []byte("1")}})
}

// raise retries and continues in format 9 what was sent before it.
func (g *tenants) raise(id string) {
	remind := g.typed(`{"procedure": "remind", "params": {"id": "raise"}}`)
	g.want(g.acme, remind, "null")
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatTenants}))
	g.apart = true
	renewed := g.signIn("ann", "acme")
	if r := g.sendAs(renewed, id, g.typed(priceOne)); r.Kind != outcome.Duplicate {
		g.test.Errorf("a retry from format 8 got %+v", r)
	}
	g.want(renewed, newsWith(id), `"duplicates":1`)
	g.want(renewed, g.importAt(id, 2), `"inserted":1`)
	g.want(g.bolt, remind, access.Code)
	g.want(renewed, remind, "null")
}

func (g *tenants) transactions(id string) {
	g.sendAs(g.acme, id, g.typed(priceOne))
	if r := g.sendAs(g.bolt, id, g.typed(priceOne)); (r.Kind == outcome.KeyReused) != g.apart {
		g.test.Errorf("other claims got %+v", r)
	}
	if r := g.sendAs(g.signIn("ann", "acme"), id, g.typed(priceOne)); r.Kind != outcome.Duplicate || string(r.Outcome.Result) != `"acme"` {
		g.test.Errorf("a renewed session got %+v", r)
	}
}

func (g *tenants) messages(id string) {
	var first topic.Appended
	g.must(json.Unmarshal(g.want(g.acme, newsWith(id), `"appended":1`), &first))
	g.want(g.bolt, newsWith(id), g.byFormat(`"duplicates":1`, access.CodeReused))
	for _, by := range []access.Who{g.bob, g.app} {
		g.want(by, newsWith(id), g.byFormat(`"duplicates":1`, `"appended":1`))
		g.want(by, newsWith(id), `"duplicates":1`)
	}
	g.want(g.signIn("bob", "bolt"), newsWith(id), g.byFormat(`"duplicates":1`, access.CodeReused))
	g.want(g.signIn("ann", "acme"), newsWith(id), `"duplicates":1`)
	g.read(func(r *topic.Reader) {
		found, err := r.Read("news", first.FirstOffset, 10)
		g.must(err)
		distinct := map[string]bool{}
		for _, m := range found {
			distinct[m.ID] = true
		}
		if len(distinct) != len(found) || found[0].ID != id {
			g.test.Errorf("workers can't tell these messages apart: %+v", found)
		}
	})
}

func (g *tenants) delayedCalls(id string) {
	remind := g.typed(`{"procedure": "remind", "params": {"id": "` + id + `"}}`)
	calm := g.typed(`{"procedure": "calm", "params": {"id": "` + id + `"}}`)
	visit := access.Session{Role: "member", ExpiresMillis: g.now + 60_000}
	withoutUser := access.Who{Name: "app", Token: visit.TokenID("t")}
	for _, by := range []access.Who{g.bolt, g.bob, withoutUser} {
		for _, op := range []program.Typed{remind, calm} {
			g.want(g.signIn("ann", "acme"), remind, "null")
			g.want(by, op, g.byFormat("null", access.Code))
		}
	}
	g.want(g.app, calm, "null") // the application's server is no tenant
	g.want(g.bob, remind, "null")
	g.want(g.bob, calm, "null")
	staff := access.Session{Role: access.Writer, ExpiresMillis: g.now + 60_000, User: access.User{Name: "eve"}}
	writingUser := access.Who{Name: access.UserCaller("app", "eve"), Token: staff.TokenID("t")}
	for _, by := range []access.Who{g.bolt, g.bob, withoutUser, writingUser} {
		g.calmLater(by, id, g.apart)
	}
	g.calmLater(g.acme, id, false)
	g.calmLater(g.app, id, false)
}

// calmLater tries to forget a call of ann through two delayed calls that run as the group.
func (g *tenants) calmLater(by access.Who, id string, survives bool) {
	g.want(g.acme, g.typed(`{"procedure": "remind", "params": {"id": "`+id+`"}}`), "null")
	g.want(by, g.typed(`{"procedure": "calm_later", "params": {"id": "`+id+`", "hops": 2}}`), "null")
	for range 2 {
		g.now += 1500
		g.sendAs(access.Who{}, fmt.Sprint("make", g.sequence), timer.MakeCall("calm").Own())
	}
	o := g.sendAs(g.app, fmt.Sprint("new", g.sequence), g.typed(`{"body": "forget '`+id+`' as found\nreturn found"}`)).Outcome
	if string(o.Result) != fmt.Sprint(survives) {
		g.test.Errorf("after a delayed call of %s, ann's call exists: %s%s", by.Name, o.Result, o.Message)
	}
}

func (g *tenants) importAt(id string, from int) program.Typed {
	return g.typed(fmt.Sprintf(`{"import": {"table": "items", "id": %q, "from": %d, "to": %d, "rows": [{"name": "%[1]s-%[2]d"}]}}`, id, from, from+1))
}

func (g *tenants) imports(id string) {
	g.want(g.acme, g.importAt(id, 0), `"inserted":1`)
	g.want(g.bolt, g.importAt(id, 1), g.byFormat(`"inserted":1`, access.CodeReused))
	g.want(g.signIn("ann", "acme"), g.importAt(id, 1), g.byFormat(program.CodeConflict, `"inserted":1`))
}

func (g *tenants) runs(number int) {
	const document = `{"procedure": "price", "over": {"table": "items", "run": %d, "rows": %d}}`
	if g.apart {
		g.want(g.acme, g.typed(fmt.Sprintf(document, number, 1)), `"done":false`)
		g.want(g.bob, g.typed(fmt.Sprintf(document, number+1, 1)), program.CodeConflict)
	}
	batch := g.typed(fmt.Sprintf(document, number, 100))
	g.want(g.acme, batch, `"done":true`)
	g.want(g.bolt, batch, g.byFormat(`"done":true`, program.CodeConflict))
	g.want(g.signIn("ann", "acme"), batch, `"done":true`)
}

func (g *tenants) uploads(id string) {
	const path = "shared/a"
	write := func(step file.Step) program.Typed {
		return (&file.Write{Path: path, Key: id, Step: step, Data: []byte("x")}).Operation()
	}
	g.want(g.acme, write(file.Step{Begin: true}), access.Code) // by files.when
	g.want(g.app, g.typed(`{"body": "insert members {user: 'ann'}"}`), "null")
	for _, asked := range []time.Duration{0, time.Minute, 2 * time.Hour} {
		var begun file.Progress
		g.must(json.Unmarshal(g.want(g.acme, write(file.Step{Begin: true, Terms: file.Terms{RetainMillis: asked.Milliseconds()}}), `"received":1`), &begun))
		g.want(g.bolt, write(file.Step{Content: begun.Content}), g.byFormat(`"received":1`, access.CodeReused))
		g.want(g.bolt, file.Cancel(nil, id, path), g.byFormat(`"found":true`, `"found":false`))
		if !g.apart {
			continue
		}
		finish := file.Step{Finish: true, Content: begun.Content, Offset: 1, Terms: file.Terms{RetainMillis: file.AtMost(time.Hour.Milliseconds())}}
		var stored struct{ Modified, Expires time.Time }
		g.must(json.Unmarshal(g.want(g.signIn("ann", "acme"), write(finish), `"size":2`), &stored))
		want := time.Hour
		if asked == time.Minute {
			want = asked
		}
		if kept := stored.Expires.Sub(stored.Modified); kept != want {
			g.test.Errorf("an upload that asked for %s is kept for %s", asked, kept)
		}
	}
	g.want(g.app, g.typed(`{"body": "delete members['ann']"}`), "null")
	g.want(g.acme, file.Remove(path, file.Condition{}), access.Code)
}
