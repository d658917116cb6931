package worlds

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"text/template"

	"lockstep/engine/program"
	"lockstep/txlog/testkit/wait"
)

// schemaVariant fills testdata/schema.yaml.tmpl.
type schemaVariant struct {
	Remark, Computed, IndexByTenant, Restrict, Renamed bool
	Conversions                                        int
}

func drawSchema(random *rand.Rand) schemaVariant {
	return schemaVariant{Remark: oneIn(random, 2), Computed: oneIn(random, 2), IndexByTenant: oneIn(random, 2), Restrict: oneIn(random, 4)}
}

// roleVariant fills testdata/role.yaml.tmpl.
type roleVariant struct {
	Group                          string
	Orders, Lines                  string // conditions
	OnlyOwnersWrite, FilesNeedSeat bool
}

func drawRole(group string, random *rand.Rand) roleVariant {
	conditions := []string{
		"row.tenant == caller.claims.tenant",
		"row.tenant == seat.tenant",
		"membership != null && row.tenant == caller.claims.tenant",
	}
	return roleVariant{
		Group: group, Orders: pick(random, conditions), Lines: pick(random, conditions),
		OnlyOwnersWrite: oneIn(random, 4), FilesNeedSeat: oneIn(random, 2),
	}
}

func render(t *testing.T, name string, variant any) string {
	var text strings.Builder
	document, err := template.ParseFiles("testdata/" + name + ".yaml.tmpl")
	if err == nil {
		err = document.Execute(&text, variant)
	}
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// events returns what happens between the stories of a seed.
func (tr *trial) events() []func() {
	events := []func(){tr.mark, tr.changeMembership, tr.changeMembership, tr.overtakeStatements}
	// Each of these takes as long as many stories.
	for _, costly := range []func(){tr.changeSchema, tr.changeRole, tr.runDelayedCalls, tr.keepWatching, tr.keepFollowing} {
		if oneIn(tr.random, 3) {
			events = append(events, costly)
		}
	}
	return append(events, tr.pageAmongMany)
}

func adminSteps(steps ...string) request {
	return asAdmin("POST", "transactions", fmt.Sprintf(`{"body": %q}`, strings.Join(steps, "\n")))
}

// administer sends the admin's request to the worlds in which a tenant exists.
func (tr *trial) administer(of tenant, r request) {
	tr.note("%s", r)
	tr.shared.must(r.verb, r.path, r.body)
	if of == bolt {
		tr.alone.must(r.verb, r.path, r.body)
	}
}

func (tr *trial) populate() {
	tr.administer(bolt, adminSteps("insert notices {text: 'welcome'}"))
	for _, of := range []tenant{bolt, tr.neighbour} {
		var steps []string
		for _, u := range of.users() {
			steps = append(steps, tr.admission(u))
		}
		steps = append(steps, tr.newDraw(of, tr.random.Uint64()).fill(`each n in [1, 2, 3, 4, 5]:
  insert orders {tenant: '{own}', n: n, text: n % 2 == 0 ? 'nut' : '{text}', qty: {m}}
  insert lines {tenant: '{own}', n: n, position: {limit}, text: '{text}'}
  insert tickets {tenant: '{own}', n: n}
update orders['{own}', {n}] set code = '{code}'
insert memos {tenant: '{own}', n: 1}
insert memos {tenant: '{own}', n: 2, team: '{own} sales'}`))
		tr.administer(of, adminSteps(steps...))
	}
	tr.mark()
}

// mark keeps the present revision for later reads and feeds.
func (tr *trial) mark() {
	tr.note("this is <mark%d>", len(tr.shared.marks))
	for _, w := range tr.worlds() {
		w.marks = append(w.marks, w.must("GET", "tables/notices/rows", "").field("revision"))
	}
}

func (tr *trial) changeSchema() {
	before := tr.schema
	tr.schema = drawSchema(tr.random)
	tr.schema.Renamed, tr.schema.Conversions = oneIn(tr.random, 3), tr.random.IntN(2)
	tr.note("the schema becomes %+v", tr.schema)
	for _, w := range tr.worlds() {
		w.must("PUT", "schema?drops=allow&breaks=allow", render(tr.t, "schema", tr.schema))
	}
	if before.Remark && !tr.schema.Remark {
		tr.administer(bolt, asAdmin("POST", "schema/"+pick(tr.random, []string{"purge?", "restore?breaks=allow&"})+"name=orders.remark", ""))
	}
}

func (tr *trial) changeRole() {
	tr.role = drawRole(tr.role.Group, tr.random)
	tr.note("the role becomes %+v", tr.role)
	for _, w := range tr.worlds() {
		w.applyRole(tr.role)
	}
}

func (tr *trial) admission(u user) string {
	level := pick(tr.random, []string{"owner", "owner", "clerk"})
	team := pick(tr.random, []string{"null", "'" + string(u.tenant) + " sales'"})
	return fmt.Sprintf("upsert members {tenant: '%s', user: '%s', level: '%s', team: %s}", u.tenant, u.name, level, team)
}

func dismissal(u user) string {
	return fmt.Sprintf("delete members['%s', '%s'] optional", u.tenant, u.name)
}

func (tr *trial) changeMembership() {
	of := pick(tr.random, []tenant{bolt, tr.neighbour})
	u := pick(tr.random, of.users())
	tr.administer(of, adminSteps(pick(tr.random, []string{tr.admission(u), dismissal(u)})))
}

// pageAmongMany lets bolt page through a table that is mostly the neighbour's.
func (tr *trial) pageAmongMany() {
	const rowsPerTransaction = 1000
	fill := func(of tenant, first, last int) {
		const insert = "with recursive c(n) as (select %d union all select n + 1 from c where n < %d) insert into archive (tenant, n) select '%s', n from c"
		tr.administer(of, asAdmin("POST", "execute", fmt.Sprintf(`{"statements": [{"sql": "`+insert+`"}]}`, first, last, of)))
	}
	many := 30
	if tr.seed%50 == 5 { // it takes longer than the rest of a seed
		many = program.MaxRowsRead + rowsPerTransaction
	}
	for first := 1; first <= many; first += rowsPerTransaction {
		fill(tr.neighbour, first, min(many, first+rowsPerTransaction-1))
	}
	fill(bolt, many-4, many-1)
	tr.tell(story{`POST sql  {"sql": "select * from archive order by tenant desc, n desc limit {limit}"}`})
	d := tr.newDraw(bolt, tr.random.Uint64())
	d.values["table"] = "archive"
	tr.compare(d.request(tr.routes, pick(tr.random, []string{
		"GET rows?limit={limit}",
		"GET rows?limit={limit}&index=by_number",
		`POST query?limit={limit}  {"body": "scan archive order desc as found\nreturn found"}`,
	})))
}

// runDelayedCalls lets all waiting calls run. Timers are paused otherwise, so that calls run at the same moment in both worlds.
func (tr *trial) runDelayedCalls() {
	tr.note("the delayed calls run")
	for _, w := range tr.worlds() {
		w.must("POST", "timers/resume", "")
		w.await("no call waits", asAdmin("GET", "later", ""), func(a answer) bool {
			return a.succeeded() && !strings.Contains(a.body, `"status":"pending"`)
		})
		w.must("POST", "timers/pause", "")
	}
}

// overtakeStatements ends a membership between the evaluation of a SQL transaction and its commit. That happens
// if a busy neighbour keeps the copy behind its log. Alone, the two requests run one after the other.
func (tr *trial) overtakeStatements() {
	d := tr.newDraw(bolt, tr.random.Uint64())
	statements := d.request(tr.routes, `POST execute  {"statements": [{"sql": "{select}"}, {"sql": "{change}"}]}`)
	dismiss := adminSteps(dismissal(d.by))
	tr.note("%s, while the next request is under way", dismiss)
	dismissing, executing := tr.shared.startBehind(dismiss, statements)
	dismissed := wait.For(tr.t, "the membership ends", dismissing)
	shared := wait.For(tr.t, "the statements end", executing)

	// Both orders are right, and the revisions say which one it was. If the two overlap, nothing has run.
	overlapped := shared.status == 403 && strings.Contains(shared.body, "changed during the read")
	if overlapped || shared.revision() >= dismissed.revision() {
		tr.alone.must(dismiss.verb, dismiss.path, dismiss.body)
	}
	if !overlapped {
		tr.wantEqual(statements, tr.alone.send(statements), shared)
	}
	tr.administer(bolt, adminSteps(tr.admission(d.by)))
}

// startBehind starts two transactions. The first isn't applied until the second has been evaluated.
func (w *world) startBehind(first, second request) (_, _ <-chan answer) {
	w.applying.Lock()
	defer w.applying.Unlock()
	underWay := fmt.Sprintf("lockstep_order_under_way{group=%q}", w.group)
	earlier := w.start(first)
	w.awaitGauge(underWay, 1, earlier)
	later := w.start(second)
	w.awaitGauge(underWay, 2, later)
	return earlier, later
}

// disturb lets the neighbour write while a request of bolt is open. Then it changes one of bolt's
// rows, and adds a notice, which ends that request. It returns the notice's text.
func (tr *trial) disturb() string {
	tr.tellNeighbours(story{transact, `POST execute  {"statements": [{statements}]}`})
	notice := fmt.Sprint("notice ", tr.number)
	tr.administer(bolt, adminSteps("upsert orders['bolt', 1] set text = 'noticed'", "insert notices {text: '"+notice+"'}"))
	return notice
}

// keepWatching compares live queries that have waited. The neighbour runs the same ones meanwhile.
func (tr *trial) keepWatching() {
	const watch = `POST watch  {"queries": [{"query": {query}, "hash": ""}, {"sql": {"sql": "{select}"}, "hash": ""}, ` +
		`{"sql": {"sql": "select count(*) from notices"}, "hash": ""}]}`
	seed := tr.random.Uint64()
	r := tr.newDraw(bolt, seed).request(tr.routes, watch)
	alone, shared := tr.alone.startWatch(r), tr.shared.startWatch(r)
	tr.note("%s waits", r)
	tr.shared.awaitGauge("lockstep_watches_waiting", 1, shared)
	tr.sendNeighbours(tr.newDraw(tr.neighbour, seed).request(tr.routes, watch))
	tr.disturb()
	tr.wantEqual(r, wait.For(tr.t, "a live result", alone), wait.For(tr.t, "a live result", shared))
}

// startWatch gets the present results, and asks for the next ones.
func (w *world) startWatch(r request) <-chan answer {
	var present struct{ Results []struct{ Hash string } }
	got := w.send(r)
	if json.Unmarshal([]byte(got.body), &present) != nil || present.Results == nil {
		w.t.Fatalf("%s\n%s", r, got)
	}
	for _, result := range present.Results {
		r.body = strings.Replace(r.body, `"hash": ""`, `"hash": "`+result.Hash+`"`, 1)
	}
	return w.start(r)
}

// keepFollowing compares feeds that are open while both tenants write.
func (tr *trial) keepFollowing() {
	r := tr.newDraw(bolt, tr.random.Uint64()).request(tr.routes, "GET changes?from=now"+wantsLines)
	var feeds []*bufio.Scanner
	for _, w := range tr.worlds() {
		response, err := w.client.Do(w.prepare(r))
		if err != nil {
			tr.t.Fatal(err)
		}
		defer response.Body.Close()
		feeds = append(feeds, bufio.NewScanner(response.Body))
	}
	tr.note("%s is open", r)
	tr.tell(story{"POST transactions  {transaction}"})
	notice := tr.disturb()
	tr.wantEqual(r, tr.readUntil(feeds[0], notice), tr.readUntil(feeds[1], notice))
}

func (tr *trial) readUntil(feed *bufio.Scanner, notice string) answer {
	got := answer{status: 200}
	for !strings.Contains(got.body, notice) {
		if !feed.Scan() {
			tr.fail("the feed ends before %s: %s", notice, got.body)
		}
		isKeepAlive := !strings.Contains(feed.Text(), ",") // it has only a revision
		if !isKeepAlive {
			got.body += feed.Text() + "\n"
		}
	}
	return got
}
