package node_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/mirror"
	"lockstep/router/testkit/postgres"
	"lockstep/txlog/testkit/wait"
)

// The group has no references here, so that it can do what foreign keys in PostgreSQL don't expect.
const billed = `customers: {key: [id], columns: {id: {type: int}, name: {type: string}}},
	invoices: {key: [id], columns: {id: {type: int}, customer: {type: int, optional: true}}},
	lines: {key: [id], columns: {id: {type: int}, invoice: {type: int}}}`

func customerStep(id int, name string) string {
	return fmt.Sprintf(`{"upsert": {"table": "customers", "row": {"id": "%d", "name": "'%s'"}}}`, id, name)
}

func usersTrigger(kind, when, body string) string {
	return "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " + body + "; END$$; CREATE " + kind + " mine " + when + " FOR EACH ROW EXECUTE FUNCTION f()"
}

// A user adds something, and the group writes. The mirror stays equal, or stops until the remedy is applied.
func TestSlowAMirrorSharesItsTables(t *testing.T) {
	const (
		leave       = `{"delete": {"table": "customers", "key": ["1"]}}`
		merge       = leave + `, {"upsert": {"table": "customers", "row": {"id": "3", "name": "'Ann'"}}}, {"update": {"table": "invoices", "key": ["1"], "set": {"customer": "3"}}}`
		key         = "ALTER TABLE lines ADD FOREIGN KEY (invoice) REFERENCES invoices ON DELETE CASCADE; ALTER TABLE invoices ADD CONSTRAINT mine FOREIGN KEY (customer) REFERENCES customers "
		unique      = "; CREATE UNIQUE INDEX ON customers (name)"
		policy      = "ALTER TABLE customers ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY mine ON customers USING "
		exempt      = "ALTER TABLE customers NO FORCE ROW LEVEL SECURITY"
		dropKey     = "ALTER TABLE invoices DROP CONSTRAINT mine"
		dropTrigger = "DROP TRIGGER mine ON customers"
		reload      = ""
	)
	rename, swap := customerStep(1, "secret")+","+customerStep(2, "Bob"), customerStep(1, "Bo")+","+customerStep(2, "Ann")
	m := newMirrored(t, billed)
	m.sql("CREATE ROLE own LOGIN; GRANT CREATE ON DATABASE postgres TO own")
	owner := func(cfg *mirror.Config) { cfg.Target = m.pg.URL("own", "postgres") }
	for _, c := range []struct{ name, added, steps, stop, remedy string }{
		{"cascade", key + "ON DELETE CASCADE" + unique, merge, "", ""},
		{"restrict", key + "ON DELETE RESTRICT", merge, "", ""},
		{"exchanged values", key + unique, swap, "", ""},
		{"cascade that the group lacks", key + "ON DELETE CASCADE", leave, "constraint mine", dropKey},
		{"set null", key + "ON DELETE SET NULL", leave, "rows of invoices would differ", dropKey},
		{"no counters", key + "ON DELETE SET NULL; ALTER ROLE own SET track_counts = off", leave, "constraint mine", dropKey},
		{"deferred key", key + "INITIALLY DEFERRED", leave, "drop that constraint", dropKey},
		{"cascade from outside", "CREATE TABLE o (id int8 PRIMARY KEY); ALTER TABLE invoices ADD CONSTRAINT mine FOREIGN KEY (id) REFERENCES o ON DELETE CASCADE NOT VALID", rename, "foreign key mine", dropKey},
		{"harmless trigger", usersTrigger("TRIGGER", "AFTER UPDATE ON customers", "UPDATE m.lines SET id = id; RETURN NULL"), rename, "", ""},
		{"skipped delete", usersTrigger("TRIGGER", "BEFORE DELETE ON customers", "RETURN NULL"), leave, "trigger mine", dropTrigger},
		{"changed value", usersTrigger("TRIGGER", "BEFORE UPDATE ON customers", "new.name = 'x'; RETURN new"), rename, "trigger mine", dropTrigger},
		{"skipped load", usersTrigger("TRIGGER", "BEFORE INSERT ON customers", "RETURN NULL"), reload, "trigger mine", dropTrigger},
		{"deferred trigger", usersTrigger("CONSTRAINT TRIGGER", "AFTER UPDATE ON customers INITIALLY DEFERRED", "DELETE FROM m.lines; RETURN NULL"), rename, "rows of lines", dropTrigger},
		{"raised value", usersTrigger("TRIGGER", "BEFORE UPDATE ON customers", "IF new.id = 1 THEN RAISE check_violation USING MESSAGE = new.name; END IF; RETURN new"), rename, "trigger mine", dropTrigger},
		{"narrower type", "ALTER TABLE customers ALTER name TYPE varchar(3)", customerStep(1, "Ann "), "changed the columns", "DROP TABLE customers"},
		{"rule", "CREATE RULE mine AS ON DELETE TO customers DO INSTEAD NOTHING", leave, "rule mine", "DROP RULE mine ON customers"},
		{"index", "CREATE INDEX mine ON customers ((name::int)) WHERE name LIKE 's%'", rename, "(the row is [1])", "DROP INDEX mine"},
		{"policy hides", policy + "(id > 1)", leave, "NO FORCE", exempt},
		{"policy refuses", policy + "(id > 1)", rename, "NO FORCE", exempt},
		{"policy hides from a load", policy + "(id > 1) WITH CHECK (true)", reload, "NO FORCE", exempt},
		{"policy admits", policy + "(true)", reload, "", ""},
		{"restored rows", "TRUNCATE lines; INSERT INTO lines VALUES (7, 7)", rename, "lines was emptied, restored", "DROP TABLE lines"},
		{"rewritten table", "CREATE INDEX mine ON lines (invoice); CLUSTER lines USING mine", rename, "", ""},
		{"row filter", "CREATE PUBLICATION p FOR TABLE customers WHERE (name <> '')", rename, "", ""},
		{"row filter and column list", "CREATE PUBLICATION p FOR TABLE customers (id, name) WHERE (name <> '')", rename, "", ""},
		{"column list after a row filter", "ALTER TABLE customers REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR TABLE customers (id)", leave, "", ""},
		{"column list without the key", "CREATE PUBLICATION p FOR TABLE customers (name)", rename, "in publication p", "ALTER PUBLICATION p SET TABLE customers"},
		{"publication beside an earlier version's tables", `ALTER TABLE _lockstep_mirror DROP IF EXISTS evidence, REPLICA IDENTITY DEFAULT;
			ALTER TABLE _lockstep_tables REPLICA IDENTITY DEFAULT; CREATE PUBLICATION p FOR ALL TABLES`, reload, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer func(outer *testing.T) { m.t = outer }(m.t)
			m.t = t
			m.sql("DROP PUBLICATION IF EXISTS p; DROP SCHEMA IF EXISTS m CASCADE; ALTER ROLE own RESET ALL")
			m.write(customerStep(1, "Ann")+","+customerStep(2, "Bo")+","+customerStep(3, "Cy"), "")
			m.put("invoices", `"id": "1", "customer": "1"`)
			m.put("lines", `"id": "1", "invoice": "1"`)
			m.catchUp(owner, func(cfg *mirror.Config) { cfg.RoundTimes = c.steps == reload }) // turning it off loads again
			if m.sql("SET search_path = m; " + c.added); c.steps != reload {
				m.write(c.steps, "")
			}
			if c.stop != "" {
				it := m.mirror(owner)
				if m.stops(it, c.stop); strings.Contains(it.Status().Error, "secret") {
					t.Errorf("operators see %s", it.Status().Error)
				}
				m.sql("SET search_path = m; " + c.remedy)
			}
			m.catchUp(owner)
		})
	}
}

func TestSlowAReloadKeepsForeignKeys(t *testing.T) {
	for _, action := range []string{"CASCADE", "RESTRICT", "NO ACTION INITIALLY DEFERRED"} {
		t.Run(action, func(t *testing.T) {
			m := newMirrored(t, billed)
			m.write(customerStep(1, "Ann")+","+customerStep(2, "Bo"), "")
			m.put("invoices", `"id": "1", "customer": "1"`)
			m.put("lines", `"id": "1", "invoice": "1"`)
			m.catchUp()
			m.sql(fmt.Sprintf(`SET search_path = m; CREATE UNIQUE INDEX ON customers (name); CREATE TABLE notes AS SELECT 2::int8 AS id;
				ALTER TABLE lines ADD FOREIGN KEY (invoice) REFERENCES invoices ON DELETE %s; ALTER TABLE invoices ADD FOREIGN KEY (customer) REFERENCES customers ON DELETE %[1]s;
				ALTER TABLE notes ADD FOREIGN KEY (id) REFERENCES customers ON DELETE %[1]s; UPDATE _lockstep_mirror SET history = 'former'`, action))
			m.write(`{"delete": {"table": "customers", "key": ["1"]}},`+customerStep(2, "Bo B.")+","+customerStep(3, "Ann"), "")
			m.put("invoices", `"id": "1", "customer": "3"`)
			m.catchUp(func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory })

			m.apply(strings.Replace(billed, "name: {type: string}", `name: {type: int, from: "size(old.name)"}, rank: {type: int, default: '7'}`, 1))
			m.catchUp()
			m.has("SELECT * FROM m.notes JOIN m.customers USING (id)", "2|5|7")
			m.has("SELECT bool_and(attnotnull) FROM pg_attribute WHERE attrelid = 'm.customers'::regclass", "t")
		})
	}
}

// The index by which a publication identifies rows is in no schema change's way.
func TestSlowAPublishedTableChanges(t *testing.T) {
	m := newMirrored(t, people)
	for _, zip := range []string{"zip: {type: int, optional: true, from: old.zip}", "other: {type: int, optional: true}"} {
		m.apply(billed)
		m.apply(people)
		m.catchUp()
		m.sql("CREATE PUBLICATION p FOR TABLE m.people (id, zip) WHERE (zip > 0)")
		m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
		m.catchUp()
		m.sql("ALTER PUBLICATION p SET TABLE m.people (id)")
		m.apply(strings.Replace(people, "zip: {type: int}", zip, 1))
		m.put("people", `"id": "1", "name": "'Bo'"`)
		m.catchUp()
		m.sql("DROP PUBLICATION p")
	}
}

func TestSlowAMirrorGetsPastACorrectedRow(t *testing.T) {
	var columns, answers string
	for i := range 400 {
		columns, answers = columns+fmt.Sprintf(", q%d: {type: string, optional: true}", i), answers+fmt.Sprintf(`, "q%d": "'neither good nor bad'"`, i)
	}
	survey := "survey: {key: [id], columns: {id: {type: int}" + columns + "}}"
	m := newMirrored(t, survey)
	m.catchUp()
	m.put("survey", `"id": "1"`+answers)
	m.put("survey", `"id": "2", "q1": "'a'"`)
	m.apply(survey + ", " + people) // so that a batch ends here
	counted, loads := countLoads()
	if m.stops(m.mirror(counted), "table survey", "shorten or delete the row", "the row is [1]"); loads() != 0 {
		t.Error("it loads although the row is unchanged")
	}
	m.stops(m.mirror(func(cfg *mirror.Config) { cfg.Schema = "first" }), "shorten or delete the row", "the row is [1]")
	m.put("survey", `"id": "1"`)
	m.catchUp()

	m.sql("CREATE UNIQUE INDEX one_each ON m.survey (q1)")
	m.put("survey", `"id": "1", "q1": "'a'"`)
	m.apply(survey)
	m.stops(m.mirror(), "one_each")
	m.put("survey", `"id": "2"`)
	m.catchUp()
}

func TestSlowAMirrorSharesItsServer(t *testing.T) {
	m := newMirrored(t, people+", "+billed)
	restart := func(setting string) {
		m.sql("ALTER SYSTEM SET " + setting)
		m.pg.Kill()
		if err := m.pg.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	restart("wal_level = logical")
	m.sql("CREATE PUBLICATION onward FOR ALL TABLES")
	m.sql("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
	m.catchUp()
	m.has("SELECT split_part(data, ':', 1) FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE '%Ann%'", "table m.people")
	m.sql("CREATE PUBLICATION one FOR TABLE m.lines")
	m.apply(people)
	m.catchUp()

	with := func(options string) func(*mirror.Config) {
		return func(cfg *mirror.Config) { cfg.Target += "&" + options }
	}
	m.catchUp(with("keepalives=1&keepalives_idle=30&gssencmode=disable&host=/none&hostaddr=127.0.0.1"))
	m.stops(m.mirror(with("gssencmode=require")), "gssencmode", "remove it from the address")

	// The mirror continues from the position in a dump.
	tool := func(name string, args ...string) {
		if out, err := exec.Command(filepath.Join(m.pg.Bin, name), append(args, "-d", m.pg.URL("postgres", "postgres"))...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
	}
	dump := filepath.Join(t.TempDir(), "dump")
	tool("pg_dump", "-Fc", "-n", "m", "-f", dump)
	m.put("people", `"id": "2", "name": "'Bo'", "zip": "2"`)
	m.catchUp()
	tool("pg_restore", "--clean", dump)
	m.catchUp()

	_, stop := m.follow(with("idle_session_timeout=200&statement_timeout=200"))
	m.gets("SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'lockstep-mirror%' AND state_change < now() - interval '500ms'", "1")
	stop()

	// A load may outlast the deadline while PostgreSQL works, but no wait may.
	hurried := func(cfg *mirror.Config) { cfg.Patience = time.Second }
	m.catchUp(func(cfg *mirror.Config) { cfg.RoundTimes = true })
	m.sql(usersTrigger("TRIGGER", "AFTER INSERT ON m.people", "WHILE clock_timestamp() < statement_timestamp() + '1.5s' LOOP END LOOP; RETURN NULL"))
	m.catchUp(hurried)
	givesUp := func(want string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := m.mirror(hurried).Run(ctx, m.source); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("the mirror ends with %v, want %q", err, want)
		}
	}
	m.sql("DROP TRIGGER mine ON m.people")
	m.apply(billed)
	end := m.begin("TABLE m.people")
	givesUp("a long transaction")
	end("")
	restart("synchronous_standby_names = away")
	givesUp("set synchronous_commit = local")
	m.catchUp(with("synchronous_commit=local"))
}

func TestSlowAMirrorSharesAPool(t *testing.T) {
	m := newMirrored(t, people)
	m.sql("ALTER ROLE postgres SET statement_timeout = '30s'")
	through := func(pool *postgres.Server) func(*mirror.Config) {
		return func(cfg *mirror.Config) { cfg.Target = pool.URL("postgres", "postgres") }
	}
	for _, mode := range []string{"transaction", "session"} {
		pool := m.pg.Pool(t, mode)
		unharmed := func() {
			t.Helper()
			if got, err := pool.Query(t.Context(), "SELECT current_setting('statement_timeout'), count(*) FROM pg_prepared_statements"); got != "30s|0" {
				t.Errorf("%s: another client has %s, %v", mode, got, err)
			}
		}
		_, stop := m.follow(through(pool))
		m.put("people", `"id": "1", "name": "'`+mode+`'", "zip": "1"`)
		m.gets("SELECT name FROM m.people", mode)
		m.gets("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'", "1")
		m.sql("CREATE INDEX CONCURRENTLY ON m.people (zip)")
		unharmed()
		stop()
		m.catchUp(through(pool))
		unharmed()
	}
	m.stops(m.mirror(through(m.pg.Pool(t, "statement"))), "pool_mode transaction or session")
}

func TestSlowAMirrorKeepsWhatADiskHasLost(t *testing.T) {
	t.Parallel()
	m := &mirrored{pg: postgres.ForTest(t), member: cluster(t, 1, 1)[0], group: "bank"}
	m.useToken("")
	snapshot := t.TempDir()
	consent := ""
	agreed := func(cfg *mirror.Config) { cfg.Reload = consent }
	m.copyWhileDown(m.cfg.Data, snapshot)
	// The group has passed the mirror after a load and after the feed, or is still behind it.
	for _, since := range []int{2, 4, 0} {
		m.openAccount("lost")
		m.catchUp()
		m.copyWhileDown(snapshot, m.cfg.Data)
		for i := range since {
			m.openAccount(fmt.Sprint("new", i))
		}
		it := m.mirror(agreed) // but only to the last loss
		m.stops(it, "may have rows that it has lost")
		if _, err := m.mirror().Verify(t.Context(), m.source); err == nil || !strings.Contains(err.Error(), "has lost") {
			t.Errorf("a verification ends with %v", err)
		}
		m.has("SELECT count(*) FROM m.accounts WHERE id = 'lost'", "1")
		consent = it.Status().WaitsFor
		m.catchUp(agreed)
	}
}

func TestSlowAMirrorKeepsLostRowsThatTheFeedHasPassed(t *testing.T) {
	t.Parallel()
	m := &mirrored{member: cluster(t, 1, 0, secondPerFeedEntry)[0], group: "g", pg: postgres.ForTest(t)}
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.useToken("")
	m.apply(people)
	earlier, snapshot := func(cfg *mirror.Config) { cfg.Schema = "earlier" }, t.TempDir()
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "0"`)
	m.catchUp(earlier)
	m.copyWhileDown(m.cfg.Data, snapshot)
	m.put("people", `"id": "3", "name": "'lost'", "zip": "0"`)
	m.catchUp()
	m.copyWhileDown(snapshot, m.cfg.Data)
	m.outrun("m")
	m.copyWhileDown(m.cfg.Data, snapshot) // the evidence is stored
	m.stops(m.mirror(), "may have rows that it has lost")
	m.has("SELECT name FROM m.people WHERE id = 3", "lost")
	m.catchUp(func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory })
	m.catchUp(earlier) // it has nothing that was lost
}

// copyWhileDown replaces a folder during a restart.
func (m *mirrored) copyWhileDown(from, to string) {
	m.stop()
	wait.Works(m.t, func() error { return os.RemoveAll(to) })
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		m.t.Fatal(err)
	}
	m.start()
	m.awaitReady()
}
