package engine_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/store"
)

// programs returns the environments of two releases: one that knows only the first
// language version, and a later one that also knows another.
func programs(t *testing.T) (old, new *lang.Env) {
	old, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	if new, err = lang.NewTrialEnv(); err != nil {
		t.Fatal(err)
	}
	return old, new
}

// copyIn opens a replica on a disk with a given release.
func copyIn(t *testing.T, disk *vfs.MemFS, env *lang.Env) (*engine.Machine, *store.Store, error) {
	st, err := store.Open(store.Options{Dir: "copy", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	m, err := engine.Open(testStore{st}, engine.Options{Local: session, Env: env})
	if err != nil {
		return nil, nil, errors.Join(err, st.Close())
	}
	return m, st, nil
}

const languageSchema = `{"tables": {"t": {"columns": {"id": {"type": "int"}, "n": {"type": "int"}}, "key": ["id"]}},
	"procedures": {"put": {"params": {"id": "int"}, "steps": [{"upsert": {"table": "t", "row": {"id": "params.id", "n": "params.id * 2"}}}]}}}`

// languageLog is a log that switches the language in the middle.
type languageLog struct {
	t       *testing.T
	index   uint64
	counter uint64
}

func (l *languageLog) raw(cmd []byte) entry.Raw {
	l.index++
	return entry.Raw{Index: l.index, Cmd: cmd}
}

func (l *languageLog) origin() entry.Origin {
	return entry.Origin{Proposer: session, Sequence: l.index + 1}
}

// tx types a document as a router with the present schema does.
func (l *languageLog) tx(c *program.Compiled, doc string) entry.Raw {
	typed, refusal := program.ParseTransaction([]byte(doc), c)
	if refusal != nil {
		l.t.Fatal(refusal)
	}
	l.counter++
	return l.raw(entry.AppendBatch(nil, &entry.Batch{
		Origin: l.origin(), TimeMillis: 1_700_000_000_000, SchemaVersion: c.Version,
		Items: []entry.Item{{ID: entry.ID{Session: session, Counter: l.counter}, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}},
	}))
}

func applied(t *testing.T, m *engine.Machine, e entry.Raw) outcome.Reply {
	t.Helper()
	if err := m.Apply(e); err != nil {
		t.Fatal(err)
	}
	done, err := m.Commit()
	if err != nil {
		t.Fatal(err)
	}
	return done[len(done)-1].Replies[0]
}

// The language version is switched through the log. Two releases run side by side and
// agree until the switch. Then the older one stops and says which program is needed, and
// the newer one continues. When the newer release takes over the first replica, it
// reaches the same state.
func TestTwoLanguageVersionsSideBySide(t *testing.T) {
	older, newer := programs(t)
	diskA, diskB := vfs.NewCrashableMem(), vfs.NewCrashableMem()
	a, storeA, err := copyIn(t, diskA, older)
	if err != nil {
		t.Fatal(err)
	}
	b, storeB, err := copyIn(t, diskB, newer)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = storeB.Close() }()
	l := &languageLog{t: t}
	both := func(e entry.Raw) outcome.Reply {
		t.Helper()
		va, vb := applied(t, a, e), applied(t, b, e)
		if string(va.Outcome.AppendJSON(nil, "g")) != string(vb.Outcome.AppendJSON(nil, "g")) || a.Position() != b.Position() {
			t.Fatalf("the replicas differ: %+v %+v", a.Position(), b.Position())
		}
		return va
	}
	both(l.raw(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: 1, Document: []byte(languageSchema)})))
	both(l.tx(a.Compiled(), `{"procedure": "put", "params": {"id": 4}}`))
	if _, refusal := program.ParseTransaction([]byte(`{"steps": [], "return": "trial(1)"}`), b.Compiled()); refusal == nil {
		t.Fatal("a function of the later version is known before the switch")
	}

	stale := l.tx(a.Compiled(), `{"procedure": "put", "params": {"id": 5}}`)
	l.index-- // ordered after the switch
	change := l.raw(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: 2, Version: lang.TrialVersion}))
	if err := storeA.Flush(); err != nil {
		t.Fatal(err)
	}
	err = a.Apply(change)
	if !errors.Is(err, lang.ErrUnknownVersion) || !strings.Contains(err.Error(), "version 1001, where this program knows [1 2 3 4 5 6 7 8 9 10]; run a program that knows it") {
		t.Fatalf("the older program should reject the switch: %v", err)
	}
	if err := storeA.Close(); err != nil {
		t.Fatal(err)
	}
	before := b.Position()
	if v := applied(t, b, change); !v.Outcome.Committed || b.Position().Schema != before.Revision+1 || b.Position().Language != lang.TrialVersion {
		t.Fatalf("the newer program did not switch: %+v, %+v", v, b.Position())
	}
	stale.Index = l.index + 1
	l.index++
	if v := applied(t, b, stale); v.Kind != outcome.StaleSchema {
		t.Fatalf("a transaction typed in the old language was executed: %+v", v)
	}
	after := []entry.Raw{l.tx(b.Compiled(), `{"steps": [], "return": "trial(21) * 2"}`)}
	if v := applied(t, b, after[0]); string(v.Outcome.Result) != "42" {
		t.Fatalf("a transaction in the new language failed: %+v", v)
	}

	// The newer program takes over the first replica and executes the rest.
	a, storeA, err = copyIn(t, diskA, newer)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range append([]entry.Raw{change, stale}, after...) {
		applied(t, a, e)
	}
	if a.Position() != b.Position() {
		t.Fatalf("the replicas differ after the switch:\n%+v\n%+v", a.Position(), b.Position())
	}
	if err := errors.Join(storeA.Flush(), storeA.Close()); err != nil {
		t.Fatal(err)
	}
	// A program that does not know the version does not open the replica, and its error
	// says why.
	if _, _, err = copyIn(t, diskA, older); !errors.Is(err, lang.ErrUnknownVersion) {
		t.Fatalf("the older program should not open the replica: %v", err)
	}
	if a, storeA, err = copyIn(t, diskA, newer); err != nil || a.Position() != b.Position() {
		t.Fatalf("the newer program does not open the replica: %v", err)
	}
	_ = storeA.Close()
}

// Roles are compiled in the group's language version. A role with a field that only the
// newer program knows grants nothing on either replica while the group uses the version
// that both know. It takes effect once the group uses the later version, at which the
// older program stops. A program also stops at an access table in a later form.
func TestRolesAreReadInTheGroupsLanguage(t *testing.T) {
	older, newer := programs(t)
	a, storeA, err := copyIn(t, vfs.NewCrashableMem(), older)
	if err != nil {
		t.Fatal(err)
	}
	b, storeB, err := copyIn(t, vfs.NewCrashableMem(), newer)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(storeA.Close(), storeB.Close()); err != nil {
			t.Error(err)
		}
	}()
	l := &languageLog{t: t}
	tell := func(version uint64, table []byte) entry.Raw {
		return l.raw(entry.Encode(&entry.Access{Origin: l.origin(), TimeMillis: 1_700_000_000_000, Version: version, Table: table}))
	}
	put := func() entry.Raw {
		e := l.tx(b.Compiled(), `{"procedure": "put", "params": {"id": 1}}`)
		var r entry.Reader
		if _, err := r.Reset(e.Cmd); err != nil {
			t.Fatal(err)
		}
		batch, err := r.Batch()
		if err != nil {
			t.Fatal(err)
		}
		var it entry.Item
		r.Next(&it)
		it.ID.Caller, it.Token = "alice", "t1"
		batch.Items = []entry.Item{it}
		return entry.Raw{Index: e.Index, Cmd: entry.AppendBatch(nil, &batch)}
	}
	table := access.Table{On: true, Callers: []access.Caller{{ID: "t1", Name: "alice", Roles: []string{"putter"}}}, Roles: []string{`{"role":"putter","group":"*","call":["put"],"trial":true}`}}
	for _, e := range []entry.Raw{
		l.raw(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: 1_700_000_000_000, Document: []byte(languageSchema)})), tell(1, table.Append(nil)),
	} {
		applied(t, a, e)
		applied(t, b, e)
	}
	e := put()
	if va, vb := applied(t, a, e), applied(t, b, e); va.Outcome.Code != access.Code || vb.Outcome.Code != access.Code || a.Position() != b.Position() {
		t.Fatalf("the older program says %+v, the newer %+v", va.Outcome, vb.Outcome)
	}
	e = l.raw(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: 1_700_000_000_000, Version: lang.TrialVersion}))
	if err := a.Apply(e); !errors.Is(err, lang.ErrUnknownVersion) {
		t.Errorf("the older program should stop: %v", err)
	}
	applied(t, b, e)
	if v := applied(t, b, put()); !v.Outcome.Committed {
		t.Errorf("in the later version: %+v", v.Outcome)
	}
	later := table.Append(nil)
	later[0]++
	if err := b.Apply(tell(2, later)); !errors.Is(err, access.ErrLater) {
		t.Errorf("access table in an unknown form: %v", err)
	}
}
