package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const (
	liveSchema = `
tables:
  notes: {key: [id], columns: {id: {type: int}, owner: {type: string}, text: {type: string}, until: {type: timestamp, optional: true}},
          indexes: {by_owner: {columns: [owner]}}, expires: until}
  secrets: {key: [id], columns: {id: {type: int}}}
procedures:
  put:
    params: {id: int, owner: string, text: string}
    body: "upsert notes {id: params.id, owner: params.owner, text: params.text}"
  text:
    params: {id: int}
    body: "get notes[params.id] as n\nreturn n.text"`
	liveText  = `"query": {"procedure": "text", "params": {"id": 1}}`
	liveNotes = `"sql": {"sql": "select id, text from notes order by id"}`
	liveGroup = "/v1/groups/g"
)

// livePage is a client of the route, which keeps its hashes and its revision.
type livePage struct {
	m       *member
	token   string
	admin   string // a token for the metrics
	queries []string
	last    liveAnswer
}

type liveAnswer struct {
	Revision uint64
	Results  []struct {
		Hash            string
		Answer, Problem json.RawMessage
	}
	status int
	text   string
}

// begin sends the next request. Its result waits for the answer.
func (p *livePage) begin(timeout string) (end func() liveAnswer) {
	var items []string
	for i, q := range p.queries {
		if i < len(p.last.Results) {
			q += fmt.Sprintf(`, "hash": %q`, p.last.Results[i].Hash)
		}
		items = append(items, "{"+q+"}")
	}
	path, t := liveGroup+"/watch?timeout="+timeout, p.m.t
	if p.last.Revision > 0 {
		path += fmt.Sprint("&min_revision=", p.last.Revision)
	}
	done, url, body := make(chan liveAnswer, 1), p.m.url(path), strings.NewReader(`{"queries": [`+strings.Join(items, ",")+`]}`)
	go func() {
		status, text, err := readWhole(roundTrip(t.Context(), http.DefaultClient, "POST", url, body, bearer(p.token)))
		if err != nil {
			text = err.Error()
		}
		done <- liveAnswer{status: status, text: text}
	}()
	return func() liveAnswer {
		t.Helper()
		a := wait.For(t, "the answer of a watch", done)
		if a.status == 200 {
			decode(t, a.text, &a)
			p.last = a
		}
		return a
	}
}

// after makes a change while the page waits. The timeout is so long that only the change can end the request.
func (p *livePage) after(change func(), parts ...string) liveAnswer {
	p.m.t.Helper()
	end := p.begin("10m")
	if change != nil {
		p.m.answerHas(p.admin, "/metrics", "lockstep_watches_waiting 1")
		change()
	}
	a := end()
	wantParts(p.m.t, a.text, parts...)
	return a
}

func (m *member) putNote(token string, id int, owner, text string) {
	m.t.Helper()
	m.answers(token, "POST", liveGroup+"/transactions", fmt.Sprintf(`{"procedure": "put", "params": {"id": %d, "owner": %q, "text": %q}}`, id, owner, text), 200)
}

func liveCluster(t *testing.T, nodes int, copies string) []*member {
	all := cluster(t, nodes, 0)
	all[0].must("POST", "/v1/groups", `{"name": "g", "nodes": [`+copies+`]}`)
	all[0].must("PUT", liveGroup+"/schema", liveSchema)
	return all
}

func TestAWatchAnswersWhenAResultChanges(t *testing.T) {
	t.Parallel()
	m := liveCluster(t, 1, `"n1"`)[0]
	p := &livePage{m: m, queries: []string{liveText, liveNotes, `"sql": {"sql": "select * from later"}`}}
	p.after(nil, `"problem":{"type":"/problems/aborted"`, `"rows":[]`, "later")

	a := p.after(func() { m.putNote("", 1, "ann", "one") })
	for i, route := range []string{"query", "sql"} {
		_, doc, _ := strings.Cut(p.queries[i], ":")
		if want := m.must("POST", fmt.Sprint(liveGroup, "/", route, "?at_revision=", a.Revision), doc); string(a.Results[i].Answer) != want {
			t.Errorf("/%s answers %s, and the watch %s", route, want, a.text)
		}
	}
	a = p.after(func() { m.putNote("", 2, "bob", "two") }, `[[1,"one"],[2,"two"]]`)
	if a.Results[0].Answer != nil || a.Results[2].Problem != nil {
		t.Errorf("an unchanged result is sent again: %s", a.text)
	}
	m.putNote("", 1, "ann", "between two requests")
	p.after(nil, `"result":"between two requests"`)

	p.after(func() {
		m.must("PUT", liveGroup+"/schema", strings.Replace(liveSchema, "secrets:", "later: {key: [n], columns: {n: {type: int}}}\n  secrets:", 1))
	}, `"name":"n"`)
	p.after(func() {
		m.must("POST", liveGroup+"/transactions", `{"body": "update notes[2] set until = tx.now + duration('50ms')"}`)
	}, `"rows":[[1,"between two requests"]]`)

	clock := &livePage{m: m, queries: []string{`"sql": {"sql": "select unixepoch('now') / 2"}`}}
	clock.after(nil, `"answer"`)
	clock.after(nil, `"answer"`)
}

func TestAWatchHasLimits(t *testing.T) {
	t.Parallel()
	m := liveCluster(t, 1, `"n1"`)[0]
	const one = `{"sql": {"sql": "select 1"}}`
	large := func(bytes int) string { return fmt.Sprintf(`{"sql": {"sql": "select format('%%%dd', 1)"}}`, bytes) }
	for _, c := range []struct {
		params, queries string
		status          int
		part            string
	}{
		{"", "", 400, "at least one"},
		{"", `{"hash": "x"}`, 400, "either query or sql"},
		{"", `{"sql": {}, "query": {}}`, 400, "either query or sql"},
		{"", strings.Repeat(one+",", 100) + one, 413, "may watch 100 queries"},
		{"?at_revision=1", one, 400, "not a parameter"},
		{"?min_revision=99999", one, 404, "unknown_revision"},
		{"", `{"query": {"body": "delete notes[1]"}},` + one, 200, `"problem"`},
		{"", `{"sql": {"sql": "delete from notes"}},` + one, 200, `"problem"`},
		{"", large(1<<20) + "," + one, 200, `"code":"too_large"`},
		{"", strings.Repeat(large(1e6)+",", 17) + one, 200, `"code":"too_large"`},
	} {
		status, text := m.as("", "POST", liveGroup+"/watch"+c.params, `{"queries": [`+c.queries+`]}`)
		if status != c.status || !strings.Contains(text, c.part) || status == 200 && !strings.HasSuffix(text, `"rows":[[1]]}}]}`) {
			t.Errorf("%.80s%s: %d %.400s", c.queries, c.params, status, text)
		}
	}

	p := &livePage{m: m, queries: []string{liveNotes}}
	body := fmt.Sprintf(`{"queries": [{%s, "hash": %q}]}`, liveNotes, p.after(nil).Results[0].Hash)
	for _, idle := range []bool{false, true} { // an idle request notices it in another way
		ctx, hangUp := context.WithCancel(t.Context())
		go func() {
			_, _, _ = readWhole(roundTrip(ctx, http.DefaultClient, "POST", m.url(liveGroup+"/watch?timeout=10m"), strings.NewReader(body)))
		}()
		m.awaitMetric("lockstep_watches_waiting 1")
		if idle && p.begin("2500ms")().status != 200 { // meanwhile, the first request becomes idle
			t.Fatal("a later request didn't wait")
		}
		hangUp()
		m.awaitMetric("lockstep_watches_waiting 0")
	}
	p.after(m.stop, `"code":"draining"`)
}

func TestAWatchHasTheRightsOfItsCaller(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, liveSchema)
	role := func(when string, status int) {
		m.answers(admin, "PUT", "/v1/roles/own", fmt.Sprintf(`{"role": "own", "group": "g", "read": [{"table": "notes", "when": %q}]}`, when), status)
	}
	role("row.owner == caller.name", 201)
	m.putNote(admin, 1, "ann", "mine")
	p := &livePage{m: m, token: m.grant(admin, "ann", "own"), admin: admin, queries: []string{liveNotes, `"sql": {"sql": "select * from secrets"}`}}
	p.after(nil, `[[1,"mine"]]`, `"code":"forbidden"`)

	// The write wakes the request, but nothing in the answer may tell of it.
	wait.Until(t, "a write while the request waits", func() (string, bool) {
		before := p.begin("10m")
		m.putNote(admin, 1, "ann", fmt.Sprint("mine ", p.last.Revision))
		first := before()
		end := p.begin("1s")
		waits := false
		for began := time.Now(); !waits && time.Since(began) < time.Second; {
			_, metrics := m.as(admin, "GET", "/metrics", "")
			waits = strings.Contains(metrics, "lockstep_watches_waiting 1")
		}
		m.putNote(admin, 2, "bob", "hidden")
		a := end()
		if !waits || a.status >= 500 { // the machine is too busy for that timeout
			return a.text, false
		}
		if want := fmt.Sprintf(`{"revision":%d,"results":[{"hash":%q},{"hash":%q}]}`, first.Revision, first.Results[0].Hash, first.Results[1].Hash); a.text != want {
			t.Errorf("the answer is %s, want %s", a.text, want)
		}
		return a.text, true
	})

	p.after(func() { role("row.owner == 'bob'", 200) }, `[[2,"hidden"]]`)
	p.after(func() { m.answers(admin, "DELETE", "/v1/auth/tokens/ann", "", 200) }, `"status":401`)
}

// liveValues collects what an iterator yields, in the background.
func liveValues(t *testing.T, m []*member) <-chan string {
	var servers []string
	for _, one := range m {
		servers = append(servers, one.cfg.HTTP)
	}
	cl, err := client.New(client.Config{Servers: servers})
	if err != nil {
		t.Fatal(err)
	}
	values := make(chan string, 100)
	go func(results iter.Seq2[*client.SQLResult, error]) {
		defer close(values)
		for r, err := range results {
			if err != nil {
				values <- err.Error()
			} else {
				values <- fmt.Sprintf("%s", r.Rows)
			}
		}
	}(cl.WatchSQL(t.Context(), "g", client.Statement{SQL: "select text from notes where id = ?", Params: []any{1}}, client.WatchOptions{}))
	t.Cleanup(func() {
		for range values {
		}
		cl.Close()
	})
	return values
}

func TestSlowAWatchSurvivesFailures(t *testing.T) {
	t.Parallel()
	all := liveCluster(t, 4, `"n1", "n2", "n3"`)
	near, far := liveValues(t, all[:3]), liveValues(t, all[3:]) // n4 has no copy
	expect := func(want string) {
		t.Helper()
		for _, values := range []<-chan string{near, far} {
			if got := wait.For(t, "a live result", values); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
	expect("[]")
	all[1].putNote("", 1, "ann", "one")
	expect(`[["one"]]`)
	all[0].crash()
	all[1].putNote("", 1, "ann", "two")
	expect(`[["two"]]`)

	// Without a majority, a copy can't know that nothing has changed.
	p, forwarded := &livePage{m: all[2], queries: []string{liveText}}, &livePage{m: all[3], queries: []string{liveText}}
	p.after(nil, "two")
	forwarded.after(nil, "two")
	wait.Until(t, "a timeout at the node without a copy", func() (string, bool) {
		a := forwarded.begin("1s")()
		return a.text, a.status == 200 && a.Results[0].Answer == nil
	})
	all[1].crash()
	p.after(nil, `"code":"no_quorum"`)
}
