package golden

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/sql"
)

const sqlSchema = `
tables:
  firms: {key: [id], columns: {id: {type: int}, n: {type: int, default: 0}}, checks: [{expr: row.n < 40, code: too_many}]}
  staff:
    key: [id]
    columns:
      id: {type: int, sequence: true}
      firm: {type: int, references: firms, on_delete: cascade}
      mail: {type: string, optional: true}
      token: {type: string, default: tx.uuid(0)}
      boss: {type: int, optional: true, references: staff, on_delete: set_null}
      desk: {type: int, optional: true, references: desks}
    indexes: {by_mail: {columns: [mail], unique: true}}
  desks:
    key: [id]
    columns: {id: {type: int}, firm: {type: int, references: firms, on_delete: cascade}, owner: {type: int, optional: true, references: staff}}
  bills:
    key: [firm, nr]
    columns: {firm: {type: int, references: firms, on_delete: cascade}, nr: {type: int}, total: {type: decimal, scale: 2}}
`

// sqlTraffic has transactions. A semicolon separates their statements, and A and B stand for small numbers.
var sqlTraffic = []string{
	"insert into firms (id) values (A) on conflict do update set n = n + B returning *",
	"insert into firms (id) values (A), (B) on conflict do nothing",
	"update firms set n = n - 1 where id = A; update firms set n = n + 1 where id = B returning n, _revision",
	"update firms set n = n / 2.0 where id between A and B",
	"insert into staff (firm, mail, boss) values (A, 'm' || B, (select max(id) from staff)) returning id, token",
	"insert into staff (firm) values (A); select id, token from staff order by id desc limit 2",
	"update staff set mail = null where mail = 'm' || A returning id + 1",
	"insert into desks (id, firm, owner) select id, firm, id from staff where firm = A limit 1; update staff set desk = id where id in (select id from desks)",
	"insert into bills (firm, nr, total) select A, count(*), B * 0.25 from bills where firm = A",
	"delete from staff where firm = A and id % 2 = 0",
	"delete from firms where id = A and n > B; select count(*) from staff",
	// These are too many ranges to certify one by one.
	"update firms set n = (select count((select max(nr) from bills where firm = value)) from generate_series(0, 299)) where id = A",
}

// sqlPrimary evaluates SQL. Replaying its log needs no SQL.
type sqlPrimary struct {
	*primary
	pool sql.Pool
	seen strings.Builder // all replies
}

func (p *sqlPrimary) evaluate(text, batches string) entry.Item {
	return p.evaluateBody(p.bodyOf(text, batches))
}

func (p *sqlPrimary) bodyOf(text, batches string) []byte {
	var statements []string
	for s := range strings.SplitSeq(text, "; ") {
		expect := "null"
		if batches == "null" && strings.HasPrefix(s, "update") && p.rng.IntN(4) == 0 {
			expect = "1"
		}
		statements = append(statements, fmt.Sprintf(`{"sql": %q, "expect_changes": %s}`, s, expect))
	}
	return fmt.Appendf(nil, `{"statements": [%s], "batches": %s}`, strings.Join(statements, ", "), batches)
}

func (p *sqlPrimary) abandonRuns() {
	view, err := p.View()
	p.must(err)
	unfinished, err := view.UnfinishedStatements()
	view.Close()
	p.must(err)
	for _, s := range unfinished {
		p.submit(p.evaluateBody(fmt.Appendf(nil, `{"batches": {"abandon": %q}}`, s.ID)))
	}
}

func (p *sqlPrimary) evaluateBody(body []byte) entry.Item {
	tx, err := sql.ParseTransaction(body)
	p.must(err)
	view, err := p.View()
	p.must(err)
	defer view.Close()
	p.counter++
	id := entry.ID{Session: session, Counter: p.counter}
	done, err := p.pool.Evaluate(view.Draft(engine.DraftOptions{ID: id, TimeMillis: p.now}), tx, sql.Options{Now: time.UnixMilli(p.now)}, false)
	p.must(err)
	return entry.Item{ID: id, Proc: -1, Params: done.Params, Source: done.Source}
}

// submit orders items in one entry, and returns the outcome of the last.
func (p *sqlPrimary) submit(items ...entry.Item) (last outcome.Outcome) {
	for _, v := range p.order(entry.AppendBatch(nil, &entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: items})) {
		last = v.Outcome
		fmt.Fprintln(&p.seen, last.Code, last.Message, string(last.Result))
	}
	return last
}

// some evaluates a few transactions on one snapshot.
func (p *sqlPrimary) some() (items []entry.Item) {
	for range 1 + p.rng.IntN(3) {
		numbers := strings.NewReplacer("A", fmt.Sprint(p.rng.IntN(6)), "B", fmt.Sprint(p.rng.IntN(6)))
		items = append(items, p.evaluate(numbers.Replace(sqlTraffic[p.rng.IntN(len(sqlTraffic))]), "null"))
	}
	return items
}

// batches runs a statement to its end among other transactions. Some batches are evaluated twice.
func (p *sqlPrimary) batches(text, options string) {
	for range 100 {
		items := append(p.some(), p.evaluate(text, options))
		if p.rng.IntN(4) == 0 {
			items = append(items, p.evaluate(text, options))
		}
		if bytes.Contains(p.submit(items...).Result, []byte(`"done":true`)) {
			return
		}
	}
	p.t.Fatal(text, "doesn't end")
}

// makeSQL returns a group with SQL transactions that commit, abort or are stale, and with runs in batches.
func makeSQL(t testing.TB) *primary {
	p := &sqlPrimary{primary: newPrimary(t, 70, 50)}
	defer p.pool.Close()
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatUpkeep}))
	p.schema(sqlSchema, nil)
	for i := range 150 {
		items := p.some()
		if p.submit(items...); i%10 == 0 {
			p.submit(items[0])
		}
		if i%50 == 49 {
			p.checkpoint()
		}
	}
	// The cascade of this firm takes several batches, and has a cycle.
	p.submit(p.evaluate("insert into firms (id) values (9); insert into staff (id, firm) select value, 9 from generate_series(1001, 2800); "+
		"insert into desks (id, firm, owner) values (1001, 9, 1001)", "null"))
	p.submit(p.evaluate("insert into staff (id, firm) values (1001, 9) on conflict do update set desk = 1001", "null"))
	p.submit(p.evaluate("delete from firms where id = 9", "null"))
	// The second finds the same rows in the log, but another number.
	p.submit(p.evaluate("insert into staff (firm) values (9); delete from staff where id > 2800", "null"),
		p.evaluate("insert into staff (firm) values (9) returning id + 0", "null"))
	p.batches("update firms set n = n + 10 * id", `{"run": 1, "rows": 2, "skip_failed": true}`)
	p.batches("update firms set n = n + 10 * id", `{}`)
	p.submit(p.evaluate("update firms set n = n + 10 * id", `{"run": 5, "rows": 2}`))
	p.batches("delete from firms where id > 3", `{"run": 1, "rows": 100, "skip_failed": true}`)
	p.checkpoint()
	for _, text := range []string{
		"unexpected_changes", "evaluation_error", "unique_violation", "reference_violation", "too_many", "cost_exceeded", "conflict ",
		"kept changing the rows", "numbers or rows", "read too much", "kept continuing",
	} {
		if !strings.Contains(p.seen.String(), text) {
			t.Errorf("no reply has %q", text)
		}
	}
	return p.primary
}

// makeSQLRuns returns a group whose runs know their statements, and skip only whole rows.
func makeSQLRuns(t testing.TB) *primary {
	const remove, skipping = "delete from firms where id = 1", `{"run": %d, "rows": 5, "skip_failed": true}`
	p := &sqlPrimary{primary: newPrimary(t, 79, 50)}
	defer p.pool.Close()
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	p.schema(sqlSchema, nil)
	p.submit(p.evaluate("insert into firms (id) values (1), (2); insert into staff (id, firm) select value, 1 from generate_series(1, 700); "+
		"insert into desks (id, firm, owner) values (1, 2, 700)", "null"))
	batch := func(run int) { p.submit(p.evaluate(remove, fmt.Sprintf(skipping, run))) }
	batch(1)
	p.submit(p.evaluate("delete from desks", "null"))
	batch(2)
	p.checkpoint()
	p.submit(p.evaluate("insert into desks (id, firm, owner) values (1, 2, 700)", "null"))
	batch(2)
	batch(2)
	p.abandonRuns()
	batch(2)
	p.checkpoint()
	for _, text := range []string{`"code":"reference_violation"`, "can't be skipped", "was abandoned"} {
		if !strings.Contains(p.seen.String(), text) {
			t.Errorf("no reply has %q", text)
		}
	}
	return p.primary
}

// directTraffic is like sqlTraffic.
var directTraffic = []string{
	"insert into firms (id) values (A), (1B) returning *",
	"update firms set n = n - B where id = A and n >= B returning n; update firms set n = n + 36 + B where id = B returning n, _revision",
	"update firms set n = n - 9223372036854775807 - B where id = A and _revision > 20",
	"update firms set n = null where id = A",
	"insert into staff (id, firm, mail) values (null, A, 'mB') returning id, token",
	"update staff set mail = null, boss = B where id = A and mail is not null and firm <> B",
	"insert into bills (firm, nr, total) values (A, B, '0.25'); update bills set total = total + total - 0.1 where firm = A and nr = B returning total",
	"delete from firms where id = A and n > B returning *",
}

// makeDirectSQL returns a group whose log evaluates simple writes by key, or declines them.
func makeDirectSQL(t testing.TB) *primary {
	p := &sqlPrimary{primary: newPrimary(t, 83, 50)}
	defer p.pool.Close()
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	p.schema(sqlSchema, nil)
	for i := range 60 {
		var items []entry.Item
		for range 1 + p.rng.IntN(8) {
			numbers := strings.NewReplacer("A", fmt.Sprint(p.rng.IntN(6)), "B", fmt.Sprint(p.rng.IntN(6)))
			tx, err := sql.ParseTransaction(p.bodyOf(numbers.Replace(directTraffic[p.rng.IntN(len(directTraffic))]), "null"))
			p.must(err)
			d := p.pool.Direct(p.Compiled(), "", tx)
			p.counter++
			items = append(items, entry.Item{ID: entry.ID{Session: session, Counter: p.counter}, Proc: -1, Params: d.Params, Source: d.Source})
		}
		p.submit(items...)
		if i%20 == 19 {
			p.checkpoint()
		}
	}
	for _, text := range []string{"unexpected_changes", "already_exists", "unique_violation", "reference_violation", "too_many", "to a node", `"0.40"`} {
		if !strings.Contains(p.seen.String(), text) {
			t.Errorf("no reply has %q", text)
		}
	}
	return p.primary
}

// makeSQLFunctions returns a group with transaction functions that catch errors, roll back and conflict.
func makeSQLFunctions(t testing.TB) *primary {
	p := &sqlPrimary{primary: newPrimary(t, 84, 50)}
	defer p.pool.Close()
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	p.schema(sqlSchema, nil)
	caught := 0
	for i := range 60 {
		var items []entry.Item
		for range 1 + p.rng.IntN(3) {
			item, failures := p.function()
			items, caught = append(items, item), caught+failures
		}
		p.submit(items...)
		if i%20 == 19 {
			p.checkpoint()
		}
	}
	if caught == 0 {
		t.Error("no function has caught an error")
	}
	return p.primary
}

// function plays one on the present snapshot, and returns its commit.
func (p *sqlPrimary) function() (commit entry.Item, failures int) {
	view, err := p.View()
	p.must(err)
	defer view.Close()
	p.counter++
	options := engine.DraftOptions{ID: entry.ID{Key: fmt.Sprint("f", p.counter)}, TimeMillis: p.now, BeganMillis: p.now, Seed: [16]byte{byte(p.counter)}}
	var statements []string
	var shown []engine.Shown
	for range 2 + p.rng.IntN(4) {
		numbers := strings.NewReplacer("A", fmt.Sprint(p.rng.IntN(6)), "B", fmt.Sprint(p.rng.IntN(6)))
		text, _, _ := strings.Cut(sqlTraffic[p.rng.IntN(len(sqlTraffic))], "; ")
		next := fmt.Sprintf(`{"sql": %q}`, numbers.Replace(text))
		if len(statements) > 0 && p.rng.IntN(5) == 0 {
			next = fmt.Sprintf(`{"rollback_to": %d}`, p.rng.IntN(len(statements)))
		}
		statements = append(statements, next)
		_, shown = p.tryFunction(view.Draft(options), statements, shown)
		if shown[len(shown)-1].Failure != nil {
			failures++
		}
	}
	draft, _ := p.tryFunction(view.Draft(options), statements, shown) // now it has caught the last error too
	typed, err := draft.Commit("attempt")
	p.must(err)
	return entry.Item{ID: options.ID, Proc: -1, Params: typed.Params, Source: typed.Source}, failures
}

func (p *sqlPrimary) tryFunction(d *engine.Draft, statements []string, seen []engine.Shown) (*engine.Draft, []engine.Shown) {
	tx, err := sql.ParseEvaluation(fmt.Appendf(nil, `{"statements": [%s]}`, strings.Join(statements, ", ")))
	p.must(err)
	caught := func(i int) bool { return i < len(seen) && seen[i].Failure != nil }
	_, _, err = p.pool.EvaluateFunction(d, tx, caught, sql.Options{Now: time.UnixMilli(p.now)})
	p.must(err)
	shown, _, err := d.Try(engine.DryRunOptions{TimeMillis: p.now})
	p.must(err)
	return d, shown
}
