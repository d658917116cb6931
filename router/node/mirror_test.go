package node_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/router/mirror"
	"lockstep/router/testkit/postgres"
	"lockstep/txlog/testkit/wait"
)

// mirrored is a group with a PostgreSQL, whose schema m mirrors it.
type mirrored struct {
	*member
	group  string
	pg     *postgres.Server
	source *client.Client
}

// newMirrored uses the shared cluster.
func newMirrored(t *testing.T, schema string) *mirrored {
	t.Parallel()
	pg := postgres.ForTest(t)
	n := sharedCluster(t, 3, 0)[0]
	n.createOwn(n.bank, "n1")
	m := &mirrored{member: n, group: n.bank, pg: pg}
	m.useToken("")
	m.apply(schema)
	return m
}

func (m *mirrored) useToken(token string) {
	source, err := client.New(client.Config{Servers: []string{m.cfg.HTTP}, Token: token})
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(source.Close)
	m.source = source
}

func (m *mirrored) apply(tables string) {
	m.t.Helper()
	m.must("PUT", "/v1/groups/"+m.group+"/schema", "tables: {"+tables+"}")
}

// write runs steps, whose expressions have the given params.
func (m *mirrored) write(steps, params string) {
	m.t.Helper()
	m.must("POST", "/v1/groups/"+m.group+"/transactions", fmt.Sprintf(`{"steps": [%s], "params": {%s}}`, steps, params))
}

func (m *mirrored) put(table, row string) {
	m.t.Helper()
	m.write(fmt.Sprintf(`{"upsert": {"table": %q, "row": {%s}}}`, table, row), "")
}

func (m *mirrored) mirror(change ...func(*mirror.Config)) *mirror.Mirror {
	cfg := mirror.Config{Group: m.group, Target: m.pg.URL("postgres", "postgres"), Schema: "m", Once: true, Patience: patience}
	for _, f := range change {
		f(&cfg)
	}
	it, err := mirror.New(cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	return it
}

func onlyTable(name string) func(*mirror.Config) {
	return func(cfg *mirror.Config) { cfg.Tables = []string{name} }
}

// countLoads returns a setting, and how often a mirror with it has begun to load all tables.
func countLoads() (counted func(*mirror.Config), loads func() int) {
	var log logBuffer
	return func(cfg *mirror.Config) { cfg.Log = log.logger() }, func() int { return strings.Count(log.String(), "loading all tables") }
}

// catchUp mirrors once, and checks that all rows are equal then.
func (m *mirrored) catchUp(change ...func(*mirror.Config)) {
	m.t.Helper()
	if err := m.mirror(change...).Run(m.t.Context(), m.source); err != nil {
		m.t.Fatal(err)
	}
	if r, err := m.mirror(change...).Verify(m.t.Context(), m.source); err != nil || !r.Equal {
		m.t.Fatalf("the mirror differs: %+v, %v", r, err)
	}
}

// stops checks that the mirror stops with an error that has all the parts.
func (m *mirrored) stops(it *mirror.Mirror, parts ...string) {
	m.t.Helper()
	err := it.Run(m.t.Context(), m.source)
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) || it.Status().Phase != mirror.Stopped {
			m.t.Fatalf("the mirror is %s with %v, want a stop with %q", it.Status().Phase, err, part)
		}
	}
}

// follow runs a mirror until the test ends or stop is called.
func (m *mirrored) follow(change ...func(*mirror.Config)) (it *mirror.Mirror, stop func()) {
	it = m.mirror(append(change, func(cfg *mirror.Config) { cfg.Once = false })...)
	ctx, cancel := context.WithCancel(m.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = it.Run(ctx, m.source) // its status has the error
	}()
	stop = func() { cancel(); <-ended }
	m.t.Cleanup(stop)
	wait.Until(m.t, "the mirror follows", func() (mirror.Status, bool) { return it.Status(), it.Status().Phase == mirror.Following })
	return it, stop
}

func (m *mirrored) sql(statements string) string {
	m.t.Helper()
	got, err := m.pg.Query(m.t.Context(), statements)
	if err != nil {
		m.t.Fatalf("%s: %v", statements, err)
	}
	return got
}

// begin leaves a transaction open in PostgreSQL, until end commits it after more statements.
func (m *mirrored) begin(statements string) (end func(statements string)) {
	m.t.Helper()
	session, err := m.pg.Connect(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(session.Close)
	run := func(statements string) {
		if _, err := session.Query(m.t.Context(), statements); err != nil {
			m.t.Fatalf("%s: %v", statements, err)
		}
	}
	run("BEGIN; " + statements)
	return func(statements string) { run(statements + "; COMMIT") }
}

func (m *mirrored) has(query, want string) {
	m.t.Helper()
	if got := m.sql(query); got != want {
		m.t.Errorf("%s:\n%s\nwant:\n%s", query, got, want)
	}
}

func (m *mirrored) gets(query, want string) {
	m.t.Helper()
	wait.Until(m.t, query+" gives "+want, func() (string, bool) {
		got, err := m.pg.Query(m.t.Context(), query)
		return fmt.Sprint(got, " ", err), got == want
	})
}

// Each value arrives twice: by COPY in the first load, and through the feed.
func TestAMirrorKeepsEveryValue(t *testing.T) {
	m := newMirrored(t, `order: {key: [select, b], columns: {select: {type: string}, b: {type: bytes}, i: {type: int}, u: {type: uint}, f: {type: double}, ok: {type: bool},
		at: {type: timestamp}, took: {type: duration}, money: {type: decimal, scale: 2}, day: {type: date}, doc: {type: json}, note: {type: string, optional: true}}},
		order_pkey: {key: [id], columns: {id: {type: int}}}`)
	put := func(bytes string) {
		m.write(`{"upsert": {"table": "order", "row": {"select": "params.text", "b": "`+bytes+`", "i": "-9223372036854775807 - 1", "u": "18446744073709551615u", "f": "0.1 + 0.2", "ok": "true",
			"at": "timestamp('0001-01-01T00:00:00.000001Z')", "took": "duration('-2562047h47m16.854775s')", "money": "decimal('123456789012345678901234567890123456.78')",
			"day": "date('9999-12-31')", "doc": "params.doc", "note": "''"}}},
			{"upsert": {"table": "order", "row": {"select": "''", "b": "`+bytes+`", "i": "0", "u": "0u", "f": "1e-320", "ok": "false",
			"at": "timestamp('2026-03-01T12:00:00Z')", "took": "duration('0s')", "money": "decimal('-0.01')", "day": "date('2026-03-01')", "doc": "null"}}}`,
			`"text": "'); DROP TABLE x; --\t\\N\r\n\\.\n\"é", "doc": {"n": 9007199254740993, "s": "\\u0000", "l": [1.5, null]}`)
	}
	put("b''")
	m.catchUp()
	put(`b'\\x00\\xff'`)
	m.put("order_pkey", `"id": "1"`)
	m.catchUp()
	full := `'); DROP TABLE x; --` + "\t\\N\r\n\\.\n\"é" + `|-9223372036854775808|18446744073709551615|0.30000000000000004|t|0001-01-01 00:00:00.000001+00|-2562047:47:16.854775|` +
		`123456789012345678901234567890123456.78|9999-12-31|{"l": [1.5, null], "n": 9007199254740993, "s": "\\u0000"}|`
	m.has(`SELECT count(*), "select", i, u, f, ok, at, took, money, day, doc, note FROM m."order" GROUP BY 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12 ORDER BY 2`,
		"2||0|0|1e-320|f|2026-03-01 12:00:00+00|00:00:00|-0.01|2026-03-01|null|NULL\n2|"+full)
	m.has(`SELECT string_agg(format_type(atttypid, atttypmod), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'm."order"'::regclass AND attnum > 0`,
		"text, bytea, timestamp with time zone, date, jsonb, double precision, bigint, numeric(38,2), text, boolean, interval, numeric(20,0)")
	m.write(`{"delete": {"table": "order", "key": ["''", "b'\\x00\\xff'"]}}`, "")
	m.catchUp()
	m.has(`SELECT b FROM m."order" WHERE "select" = ''`, `\x`)

	// PostgreSQL has a negative zero, but the group stores none.
	m.write(`{"update": {"table": "order", "key": ["''", "b''"], "set": {"f": "-0.0", "doc": "[-0.0, params.zero]"}}}`, `"zero": -0.0`)
	m.catchUp()
	if text := m.must("GET", "/v1/groups/"+m.group+"/tables/order/rows?limit=1", ""); !strings.Contains(text, `"f":0,`) || !strings.Contains(text, `"doc":[0,0]`) {
		t.Errorf("the group has %s", text)
	}
	m.has(`SELECT f, doc FROM m."order" WHERE "select" = ''`, "0|[0, 0]")
}

const people = `people: {key: [id], columns: {id: {type: int}, name: {type: string}, zip: {type: int}}}`

// The changes are made while no mirror runs, so it meets each of them in the past.
func TestAMirrorFollowsTheSchema(t *testing.T) {
	m := newMirrored(t, people)
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "10115"`)
	m.catchUp()
	m.sql(`CREATE VIEW public.names AS SELECT id, name FROM m.people; CREATE INDEX by_zip ON m.people (zip); CREATE ROLE ann; GRANT SELECT ON m.people TO ann`)
	loaded := m.sql("SELECT xmin FROM m.people")

	m.apply(`persons: {renamed_from: people, key: [id], columns: {id: {type: int}, called: {type: string, renamed_from: name}, zip: {type: int}, land: {type: string, default: "'d\\'E'"}}}`)
	m.put("persons", `"id": "2", "called": "'Bo'", "zip": "20095", "land": "'FR'"`)
	const persons = `persons: {key: [id], columns: {id: {type: int}, called: {type: string}, zip: {type: int}, land: {type: string, default: "'US'"}}}`
	m.apply(persons)
	m.apply(persons + `, people: {key: [code], columns: {code: {type: string}}}`)
	m.put("people", `"code": "'namesake'"`)
	m.catchUp()
	m.has("SELECT id, called, land FROM m.persons ORDER BY 1", "1|Ann|d'E\n2|Bo|FR")
	m.has("SELECT xmin FROM m.persons WHERE id = 1", loaded) // nothing was loaded again
	m.has("SELECT * FROM m.people", "namesake")

	// A conversion replaces the rows. A snapshot from before still has the former ones.
	earlier, err := m.pg.Connect(t.Context())
	if err == nil {
		defer earlier.Close()
		_, err = earlier.Query(t.Context(), "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	}
	m.apply(`persons: {key: [id], columns: {id: {type: int}, called: {type: string, from: "old.called + '!'"}, zip: {type: int}, land: {type: string, default: "'US'"}}}`)
	m.catchUp()
	if got, failed := earlier.Query(t.Context(), "SELECT name FROM names ORDER BY 1; COMMIT"); got != "Ann\nBo" || err != nil {
		t.Errorf("an earlier snapshot has %q, %v, %v", got, err, failed)
	}
	m.apply(`persons: {key: [id], columns: {id: {type: int}, called: {type: string}, zip: {type: string, from: "'D-' + string(old.zip)"}}}`)
	m.put("persons", `"id": "3", "called": "'Cy'", "zip": "'F-75'"`)
	m.must("POST", "/v1/groups/"+m.group+"/schema/restore?name=persons.land", "")
	m.must("POST", "/v1/groups/"+m.group+"/schema/restore?name=people", "")
	m.catchUp()
	m.has("SELECT name, zip, land FROM names JOIN m.persons USING (id) ORDER BY id", "Ann!|D-10115|d'E\nBo!|D-20095|FR\nCy|F-75|US")
	m.has("SELECT code, to_regclass('m.by_zip') IS NOT NULL, has_table_privilege('ann', 'm.persons', 'SELECT') FROM m.people", "namesake|t|t")

	// What can't survive stops the mirror, before anything has changed.
	m.apply(`persons: {key: [id], columns: {id: {type: int}, called: {type: int, from: "size(old.called)"}, zip: {type: string}}}`)
	m.stops(m.mirror(), "the column persons.called gets another type", "view names")
	m.has("SELECT count(*) FROM m.people", "1")
	m.sql("DROP VIEW names")
	m.apply(`persons: {key: [id], columns: {id: {type: int}, called: {type: int}}}`)
	m.stops(m.mirror(), "the column persons.zip must be dropped", "index m.by_zip")
	m.sql("DROP INDEX m.by_zip")
	m.catchUp()
	m.has("SELECT * FROM m.persons ORDER BY 1", "1|4\n2|3\n3|2")
}

func TestAMirrorChangesNothingSilently(t *testing.T) {
	const notes = `notes: {key: [id], columns: {id: {type: string}, text: {type: string, optional: true}, at: {type: timestamp, optional: true}, doc: {type: json, optional: true}%s}}`
	m := newMirrored(t, fmt.Sprintf(notes, ""))
	m.catchUp()
	allow := func(cfg *mirror.Config) { cfg.RoundTimes, cfg.ReplaceNUL = true, true }
	for _, c := range []struct{ row, stop, allowed string }{
		{`"text": "'a\\u0000b'"`, `table notes, column text, in the row ["k"]: PostgreSQL can't hold a NUL character: change the value, or give the mirror --replace-nul`, "a\uFFFDb|NULL|NULL"},
		{`"doc": "{'a': '\\u0000'}"`, "column doc, in the row", "NULL|NULL|{\"a\": \"\uFFFD\"}"},
		{`"at": "timestamp('2026-01-01T00:00:00.0000019Z')"`, "--round-times", "NULL|2026-01-01 00:00:00.000002+00|NULL"},
	} {
		m.put("notes", `"id": "'k'", `+c.row)
		it := m.mirror()
		m.stops(it, c.stop)
		if shown := it.Status().Error; strings.Contains(shown, `"k"`) {
			t.Errorf("the status shows the key: %s", shown)
		}
		m.catchUp(allow)
		m.has("SELECT text, at, doc FROM m.notes", c.allowed)
	}

	// No option changes a key. The feed keeps the bad row, but the mirror gets past it once that is gone.
	m.put("notes", `"id": "'k'"`)
	for key, stop := range map[string]string{`'\\u0000'`: "change or delete the row", "'" + strings.Repeat("x", 2700) + "'": "can't index a key"} {
		m.put("notes", `"id": "`+key+`"`)
		m.stops(m.mirror(allow), stop)
		m.apply(fmt.Sprintf(notes, fmt.Sprintf(", c%d: {type: int, optional: true}", len(key)))) // so the row and its end are in two batches
		m.write(`{"delete": {"table": "notes", "key": ["`+key+`"]}}`, "")
		m.catchUp()
	}
	m.apply(fmt.Sprintf(notes, ", xmin: {type: int, default: '7'}"))
	m.stops(m.mirror(), "table notes, column xmin: PostgreSQL has a system column of this name: rename it")
	m.apply(fmt.Sprintf(notes, ", x_min: {type: int, default: '7', renamed_from: xmin}"))
	m.catchUp()
	m.has("SELECT id, x_min FROM m.notes", "k|7")
}

func TestAMirrorTouchesOnlyItsOwnTables(t *testing.T) {
	m := newMirrored(t, people+`, pets: {key: [id], columns: {id: {type: int}}}`)
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
	m.put("people", `"id": "2", "name": "'Bo'", "zip": "2"`)
	m.sql("CREATE SCHEMA m; CREATE TABLE m.pets AS SELECT 'mine' AS id")
	m.stops(m.mirror(), `"m"."pets" exists, and the mirror didn't create it`)
	m.stops(m.mirror(onlyTable("peple")), "--tables: the group has no table peple")
	it, _ := m.follow(onlyTable("people"))
	m.stops(m.mirror(onlyTable("people")), "another mirror writes to the schema m")

	// A unique index of a user sees the rows of a transaction only together.
	m.sql("CREATE UNIQUE INDEX one_each ON m.people (zip)")
	m.write(`{"update": {"table": "people", "key": ["1"], "set": {"zip": "2"}}}, {"update": {"table": "people", "key": ["2"], "set": {"zip": "1"}}}`, "")
	m.gets("SELECT zip FROM m.people ORDER BY id", "2\n1")

	m.put("people", `"id": "2", "name": "'Bo'", "zip": "2"`)
	wait.Until(t, "the mirror stops", func() (mirror.Status, bool) { return it.Status(), it.Status().Phase == mirror.Stopped })
	if got := it.Status().Error; !strings.Contains(got, `"one_each"`) || !strings.Contains(got, "drop that constraint or index") {
		t.Errorf("the error is %s", got)
	}
	m.sql("DROP INDEX m.one_each")
	it, stop := m.follow(onlyTable("people"))
	m.gets("SELECT zip FROM m.people ORDER BY id", "2\n2")

	m.sql("UPDATE m.people SET name = 'Eve' WHERE id = 1; DELETE FROM m.people WHERE id = 2; INSERT INTO m.people VALUES (3, 'Cy', 3)")
	r, err := m.mirror().Verify(t.Context(), m.source)
	if got := fmt.Sprint(r); err != nil || !strings.Contains(got, "false [{people 2 3 [{[1] changed} {[2] missing} {[3] extra}]}]") {
		t.Errorf("the report is %s, %v", got, err)
	}
	m.sql("DROP TABLE m.people")
	m.gets("SELECT name FROM m.people ORDER BY id", "Ann\nBo")

	m.sql("DROP TABLE m.people; CREATE TABLE m.people (id bigint PRIMARY KEY, name text, zip bigint)")
	m.put("people", `"id": "4", "name": "'Di'", "zip": "4"`)
	wait.Until(t, "the mirror stops", func() (mirror.Status, bool) {
		return it.Status(), strings.Contains(it.Status().Error, "didn't create it")
	})
	m.has("SELECT count(*), (SELECT id FROM m.pets) FROM m.people", "0|mine")
	stop()

	// The choice follows a rename.
	m.sql("DROP TABLE m.people")
	if _, err := m.mirror().Verify(t.Context(), m.source); err == nil || !strings.Contains(err.Error(), "lacks the table people") {
		t.Errorf("a mirror without its table is verified: %v", err)
	}
	m.catchUp(onlyTable("people"))
	m.apply(strings.Replace(people, "people: {", "persons: {renamed_from: people, ", 1))
	m.apply(strings.Replace(people, "people", "persons", 1))
	m.put("persons", `"id": "5", "name": "'Ed'", "zip": "5"`)
	m.catchUp(onlyTable("people"))
	m.has("SELECT count(*) FROM m.persons", "4")
	m.sql("DROP TABLE m.persons")
	m.catchUp(onlyTable("people"))
	m.has("SELECT count(*) FROM m.persons", "4")

	// So does it in another history. The rows of a user's table that refer to it stay.
	m.sql("UPDATE m._lockstep_mirror SET history = 'former'; CREATE TABLE notes (id bigint REFERENCES m.persons ON DELETE CASCADE); INSERT INTO notes VALUES (1)")
	reload := func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory }
	m.catchUp(onlyTable("people"), reload)
	m.has("SELECT count(*), (SELECT count(*) FROM notes) FROM m.persons", "4|1")
}

func TestAMirrorOutlastsItsTargetAndItsGroup(t *testing.T) {
	const visits = `visits: {key: [id], expires: until, columns: {id: {type: int}, until: {type: timestamp, optional: true}}}`
	m := newMirrored(t, visits)
	task := func(epoch uint64) func(*mirror.Config) {
		return func(cfg *mirror.Config) { cfg.Owner, cfg.Epoch = "reports", epoch }
	}
	first, _ := m.follow(task(1))
	m.put("visits", `"id": "1"`)
	m.put("visits", `"id": "2", "until": "tx.now + duration('1s')"`)
	m.gets("SELECT id FROM m.visits", "1")

	// A successor ends the session of the former holder, which doesn't get it back.
	_, stop := m.follow(task(2))
	wait.Until(t, "the former holder stops", func() (mirror.Status, bool) { return first.Status(), first.Status().Phase == mirror.Stopped })
	m.pg.Kill()
	m.put("visits", `"id": "3"`)
	if err := m.pg.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.gets("SELECT id FROM m.visits ORDER BY 1", "1\n3")
	stop()

	// A position that the group hasn't reached needs consent to a reload.
	m.sql("CREATE VIEW public.ids AS SELECT id FROM m.visits; DELETE FROM m.visits; UPDATE m._lockstep_mirror SET revision = revision + 1000")
	m.stops(m.mirror(), "may have rows that it has lost")
	m.catchUp(func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory })
	m.has("SELECT count(*) FROM ids", "2")

	m.must("DELETE", "/v1/groups/"+m.group, "")
	m.createOwn(m.group, "n1")
	m.apply(`visits: {key: [page, id], columns: {id: {type: int}, page: {type: string}}}`)
	m.put("visits", `"id": "9", "page": "'/'"`)
	m.stops(m.mirror(), "was restored, recovered or created again")
	m.has("SELECT count(*) FROM ids", "2")
	m.catchUp(func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory })
	m.has("SELECT id FROM ids", "9")
	m.put("visits", `"id": "9", "page": "'/a'"`)
	m.catchUp()
}
