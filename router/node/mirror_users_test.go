package node_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/router/mirror"
	"lockstep/txlog/testkit/wait"
)

const waitingLocks = "SELECT count(*) FROM pg_locks WHERE NOT granted"

func TestAMirrorMeetsWhatUsersDoInPostgreSQL(t *testing.T) {
	const pets = `, pets: {key: [id], columns: {id: {type: int}}}`
	m := newMirrored(t, people+pets)
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
	m.put("people", `"id": "2", "name": "'Bo'", "zip": "2"`)
	m.sql("CREATE ROLE guest LOGIN CONNECTION LIMIT 0")
	if _, err := m.mirror(func(cfg *mirror.Config) { cfg.Target = m.pg.URL("guest", "postgres") }).Verify(t.Context(), m.source); !errors.Is(err, mirror.ErrUnreachable) {
		t.Errorf("without a free connection, a verification ends with %v", err)
	}
	m.sql("ALTER ROLE guest CONNECTION LIMIT -1")
	m.stops(m.mirror(func(cfg *mirror.Config) { cfg.Target = m.pg.URL("guest", "postgres") }), "the mirror's user needs CONNECT and TEMP")
	m.catchUp()

	// Rows that exchange unique values are deleted first, which a foreign key would pass on.
	m.sql("CREATE UNIQUE INDEX one_each ON m.people (zip); CREATE TABLE notes (id bigint REFERENCES m.people ON DELETE CASCADE); INSERT INTO notes VALUES (1)")
	m.write(`{"update": {"table": "people", "key": ["1"], "set": {"zip": "2"}}}, {"update": {"table": "people", "key": ["2"], "set": {"zip": "1"}}}`, "")
	m.stops(m.mirror(), "one_each", "notes_id_fkey")
	m.has("SELECT * FROM notes", "1")
	m.sql("DROP TABLE notes; DROP INDEX m.one_each")

	m.sql("ALTER TABLE m.people RENAME zip TO code")
	m.stops(m.mirror(), "if somebody has changed a mirrored table, drop it")
	m.sql("ALTER TABLE m.people RENAME code TO zip")

	// A verification that loses its connection has found no difference.
	unlock, verified := m.begin("LOCK m.people"), make(chan error, 1)
	go func() { _, err := m.mirror().Verify(t.Context(), m.source); verified <- err }()
	m.gets(waitingLocks, "1")
	m.sql("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE NOT granted")
	if err := wait.For(t, "the verification's end", verified); !errors.Is(err, mirror.ErrUnreachable) {
		t.Errorf("the verification ends with %v", err)
	}
	unlock("")

	// A VACUUM of one table doesn't delay the change of another.
	end := m.begin("LOCK m.pets IN SHARE UPDATE EXCLUSIVE MODE")
	m.apply(strings.Replace(people, "zip:", "age: {type: int, optional: true}, zip:", 1) + pets)
	_, stop := m.follow()
	m.gets("SELECT count(age) FROM m.people", "0")
	stop()
	end("")

	// The mirror waits for a user here, as it would for a long load.
	meanwhile := func(schema, statements, want string) {
		t.Helper()
		end := m.begin("LOCK m.people")
		m.apply(schema)
		ended := make(chan error, 1)
		go func() { ended <- m.mirror().Run(t.Context(), m.source) }()
		m.gets(waitingLocks, "1")
		end(statements)
		if err := wait.For(t, "the mirror's end", ended); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("after %s, the mirror ends with %v", statements, err)
		}
	}
	meanwhile(people+pets, "CREATE INDEX by_age ON m.people (age)", "index m.by_age")
	m.sql("DROP INDEX m.by_age")
	m.catchUp()
	meanwhile(strings.Replace(people, "zip: {type: int}", `zip: {type: int, from: "old.zip + 1"}`, 1)+pets,
		"DROP TABLE m.people; CREATE TABLE m.people AS SELECT 1::int8 AS id, 'mine' AS name, 1::int8 AS zip", "didn't create it")
	m.has("SELECT name FROM m.people", "mine")

	// Whatever a write to such a table fails with, the mirror names the cause.
	m.sql("DROP TABLE m.people")
	it, _ := m.follow()
	m.sql("DROP TABLE m.people; CREATE TABLE m.people (id bigint PRIMARY KEY, name text, zip date)")
	m.put("people", `"id": "3", "name": "'Cy'", "zip": "3"`)
	wait.Until(t, "the mirror stops", func() (mirror.Status, bool) { return it.Status(), it.Status().Phase == mirror.Stopped })
	if got := it.Status().Error; !strings.Contains(got, "didn't create it") {
		t.Errorf("the error is %s", got)
	}
}

func TestAMirrorSparesPostgreSQL(t *testing.T) {
	m := newMirrored(t, people)
	m.catchUp()

	// The feed stops at the first bad row, which is corrected. A load stops at the second, and isn't repeated.
	m.put("people", `"id": "1", "name": "'\\u0000'", "zip": "1"`)
	m.apply(people + `, pets: {key: [id], columns: {id: {type: int}}}`) // so that a batch ends here
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
	m.put("people", `"id": "2", "name": "'\\u0000'", "zip": "2"`)
	counted, loads := countLoads()
	it := m.mirror(counted)
	for range 3 {
		m.stops(it, "in the row [2]")
	}
	if loads() != 1 {
		t.Errorf("%d loads while the row is unchanged, want 1", loads())
	}
	m.put("people", `"id": "2", "name": "'Bo'", "zip": "2"`)
	if err := it.Run(t.Context(), m.source); err != nil {
		t.Fatal(err)
	}

	// Transactions without rows move the position only five times a second, like others.
	m.sql(`CREATE SEQUENCE moves; CREATE FUNCTION moved() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM nextval('moves'); RETURN NULL; END$$;
		CREATE TRIGGER moved AFTER UPDATE ON m._lockstep_mirror FOR EACH ROW WHEN (new.revision > old.revision) EXECUTE FUNCTION moved()`)
	it, _ = m.follow()
	const transactions = 50
	began, last := time.Now(), it.Status().Revision+transactions
	for range transactions {
		m.write(`{"delete": {"table": "people", "key": ["9"], "optional": true}}`, "")
	}
	m.gets(fmt.Sprintf("SELECT revision >= %d FROM m._lockstep_mirror", last), "t")
	moves, err := strconv.Atoi(m.sql("SELECT last_value FROM moves"))
	if most := 2 + int(time.Since(began)/(200*time.Millisecond)); err != nil || moves > most {
		t.Errorf("%d commits, want at most %d: %v", moves, most, err)
	}
}

// Ids mean nothing in another history, so only names tell what became of a table.
func TestAReloadLosesNoTableSilently(t *testing.T) {
	const pets = `, pets: {key: [id], columns: {id: {type: int}}}`
	named := func(name, more string) string { return strings.Replace(people, "people: {", name+": {"+more, 1) }
	m := newMirrored(t, people+pets)
	restore := func(tables string) {
		m.must("DELETE", "/v1/groups/"+m.group, "")
		m.createOwn(m.group, "n1")
		m.apply(tables)
	}
	var log logBuffer
	chosen := func(cfg *mirror.Config) { cfg.Tables = []string{"people", "pets"} }
	reload := func(cfg *mirror.Config) { cfg.Reload, cfg.Log = mirror.PresentHistory, log.logger() }
	m.catchUp(chosen)
	m.apply(named("folks", "renamed_from: people, ") + pets)
	m.catchUp(chosen)
	m.sql("COMMENT ON TABLE m.folks IS 'mine'")

	restore(named("persons", "") + pets)
	m.stops(m.mirror(chosen, reload), "--tables: the group has no table people", "persons, pets")

	restore(people + pets)
	m.catchUp(chosen, reload)
	m.has("SELECT obj_description('m.people'::regclass)", "mine")

	restore(people)
	m.stops(m.mirror(), "A reload drops pets")
	if m.catchUp(reload); !strings.Contains(log.String(), "dropped a table") {
		t.Errorf("the log is %s", log.String())
	}
}

func TestAMirrorChangesValuesOnlyWhileItMay(t *testing.T) {
	m := newMirrored(t, `notes: {key: [id], columns: {id: {type: int}, doc: {type: json}}}`)
	note := func(doc string) {
		m.write(`{"upsert": {"table": "notes", "row": {"id": "1", "doc": "params.doc"}}}`, `"doc": `+doc)
	}
	replace := func(cfg *mirror.Config) { cfg.ReplaceNUL = true }
	note(`{"a\u0000": 1}`)
	m.catchUp(replace)
	if r, err := m.mirror().Verify(t.Context(), m.source); err != nil || !r.Equal {
		t.Errorf("a verification without the option gives %+v, %v", r, err)
	}
	m.stops(m.mirror(), "NUL character")
	note(`{"a\u0000": 1, "a\ufffd": 2}`)
	m.stops(m.mirror(replace), "two members would get the same name")
}
