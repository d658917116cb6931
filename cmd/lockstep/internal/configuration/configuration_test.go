package configuration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/schema"
	"lockstep/router/api"
)

func TestFileNamesWorkOnEverySystem(t *testing.T) {
	taken := spellings{}
	for _, c := range []struct {
		ref  Ref
		want string
	}{
		{Ref{kindRole, "Teller"}, "roles/Teller.yaml"},
		{Ref{kindRole, "teller"}, "roles/%74eller.yaml"},
		{Ref{kindRole, "tEller"}, "roles/%74%45ller.yaml"},
		{Ref{kindRole, "a.yaml"}, "roles/a.yaml.yaml"},
		{Ref{kindTask, "nul.x"}, "tasks/%6Eul.x.yaml"},
		{Ref{kindGroup, "con"}, "groups/%63on/group.yaml"},
		{Ref{kindSchema, "con"}, "groups/%63on/schema.yaml"},
		{Ref{kindConsumer, "g/Jobs/a"}, "groups/g/consumers/Jobs/a.yaml"},
		{Ref{kindConsumer, "g/jobs/b"}, "groups/g/consumers/%6Aobs/b.yaml"},
		{Ref{kindConsumer, "g/jobs/c."}, "groups/g/consumers/%6Aobs/c..yaml"},
		{Ref{kindConsumer, "g/end./a"}, "groups/g/consumers/end%2E/a.yaml"},
	} {
		got := taken.choose(c.ref)
		if back := refOf(strings.TrimSuffix(got, ".yaml")); got != c.want || back != c.ref {
			t.Errorf("%s: got %s, which is read as %s; want %s", c.ref, got, back, c.want)
		}
	}
}

// throughFile returns what a cluster's object becomes when it is exported and read again.
func throughFile(t *testing.T, is *object) (file *object, text string) {
	t.Helper()
	file = &object{Ref: is.Ref, file: "f.yaml", source: is.textFor("f.yaml")}
	if err := file.normalize(); err != nil {
		t.Fatalf("%v\n%s", err, file.source)
	}
	if !file.describes(is) {
		t.Errorf("the export of %s differs:\n%s", is, difference(asYAML(is.doc), asYAML(file.doc)))
	}
	return file, string(file.source)
}

func TestEveryExampleSchemaSurvivesAnExport(t *testing.T) {
	names, _ := filepath.Glob("../../../../testdata/*/schema.yaml")
	if len(names) < 5 {
		t.Fatalf("only %d examples", len(names))
	}
	for _, name := range append(names, "../../../../testdata/billing/schema") {
		source, err := schemafile.Read(name)
		if err != nil {
			t.Fatal(err)
		}
		written, _ := schema.Parse(source)
		file, text := throughFile(t, live(Ref{kindSchema, name}, written.AsWritten(), ""))
		if read, _ := schema.Parse(file.source); string(read.Canonical()) != string(written.Canonical()) {
			t.Errorf("%s has another meaning after an export", name)
		}
		if strings.Count(text, " body: |") < max(strings.Count(string(source), " body: |"), 1) {
			t.Errorf("the export of %s lacks bodies:\n%s", name, text)
		}
	}
}

func TestAwkwardValuesSurviveAnExport(t *testing.T) {
	throughFile(t, live(Ref{kindTask, "t"}, []byte(`{"group": "g", "labels": {"on": "no", "<<": "010"},
		"payload": [9007199254740993, 123456789012345678901234567890, 0.1234567890123456789012, 1.5, 1e21, null, {}, [], "", "a\nb ", "<\u2028>", {"<<": {"a": 1}}]}`), ""))
	throughFile(t, live(Ref{kindGroup, "g"}, []byte(`{"name": "g", "copies": 3, "settings": {"file_quota": 1234567, "heartbeat": "50ms",
		"file_folders": {"logs": {"retain": "30d", "quota": "1GiB"}}, "update_windows": [{"to": "04:00", "deny": "updates", "from": "02:00"}]}}`), ""))
}

func TestCredentialsAreNeitherExportedNorShown(t *testing.T) {
	for ref, source := range map[Ref]string{
		{kindTask, "command"}: `{"group": "g", "run": ["plain", "--password", "SECRET", "--token=SECRET", "--level", "plain"],
			"env": {"DATABASE_URL": "postgres://app:SECRET@db/app", "DB": "host=db password=SECRET", "SMTP_PASS": "SECRET", "STRIPE": "sk_SECRET0123456789abcdefg", "HOST": "plain"},
			"secrets": {"PASSWORD": "plain"}, "payload": {"list": [{"apiKey": "SECRET"}], "key": "plain"}, "health": {"http": "http://127.0.0.1/ok?t=SECRET"}}`,
		{kindTask, "hook"}:      `{"group": "g", "webhook": "https://example.org/plain/SECRET0123456789abcdefg"}`,
		{kindConsumer, "g/t/c"}: `{"push": {"url": "https://example.org/plain", "secret": "plain", "headers": {"X-Any": "SECRET", "Authorization": "Bearer ${plain}"}}}`,
	} {
		was := live(ref, []byte(source), "")
		file, text := throughFile(t, was)
		if ref.Name != "hook" && strings.Count(text, "plain") != strings.Count(source, "plain") {
			t.Errorf("a plain value is hidden:\n%s", text)
		}
		shown := difference(shownPair(was, live(ref, []byte(strings.ReplaceAll(source, "SECRET", "SECRET2")), "")))
		if strings.Contains(text+shown, "SECRET") || strings.Count(shown, "with a new value") != strings.Count(source, "SECRET") {
			t.Errorf("exported:\n%s\nshown:\n%s", text, shown)
		}
		if _, missing := file.unmask(nil); len(missing) != strings.Count(source, "SECRET") {
			t.Errorf("%s: another cluster lacks only %v", ref, missing)
		}
	}
}

func TestAHiddenValueStaysWithItsHost(t *testing.T) {
	task, consumer := Ref{kindTask, "t"}, Ref{kindConsumer, "g/t/c"}
	for _, c := range []struct {
		of          Ref
		doc, secret string
	}{
		{task, `{"group": "g", "webhook": "https://HOST/VALUE"}`, "?t=1"},
		{task, `{"group": "g", "webhook": "https://HOST/", "payload": {"token": "VALUE"}}`, "1"},
		{consumer, `{"push": {"url": "https://HOST/", "headers": {"Authorization": "VALUE"}}}`, "1"},
	} {
		at := func(host, value string) *object {
			return live(c.of, []byte(strings.NewReplacer("HOST", host, "VALUE", value).Replace(c.doc)), "")
		}
		for host, want := range map[string]int{"example.org": 0, "example.com": 1, "example.org:8443": 1} {
			if whole, missing := at(host, hidden).unmask(at("example.org", c.secret)); len(missing) != want {
				t.Errorf("got %s", whole.doc)
			}
		}
		was := at("ann:pw@example.org", c.secret)
		exported, _ := was.masked()
		if whole, _ := live(c.of, exported, "").unmask(was); !same(whole.doc, was.doc) {
			t.Errorf("%s became %s", exported, whole.doc)
		}
	}
}

func TestCopiesAreCountedWithoutHelpers(t *testing.T) {
	g := api.GroupStatus{Partitions: []api.PartitionStatus{
		{Node: "a", Kind: api.KindData}, {Node: "old", Kind: api.KindData}, {Node: "new", Kind: api.KindData, Replaces: "old"},
		{Node: "w", Kind: api.KindWitness}, {Node: "s", Kind: api.KindStandby}, {Node: "gone", Kind: api.KindData, Leaving: true},
	}}
	if got := strings.Join(dataNodes(&g), ","); got != "a,new" {
		t.Errorf("got %s", got)
	}
}

func TestAHiddenValueInAListIsNotGivenToItsNeighbour(t *testing.T) {
	const (
		hooks = `"payload": [{"name": "a", "token": "A"}, {"name": "b", "token": "B"}]`
		flags = `"run": ["x", "--token", "A", "--password", "B", "--level", "1"]`
	)
	for _, c := range []struct {
		cluster, file string
		missing       int
	}{
		{hooks, `"payload": [{"name": "b", "token": "(hidden)"}]`, 1},
		{hooks, `"payload": [{"name": "b", "token": "(hidden)"}, {"name": "a", "token": "(hidden)"}]`, 2},
		{hooks, `"labels": {"a": "b"}, "payload": [{"token": "(hidden)", "name": "a"}, {"name": "b", "token": "(hidden)"}]`, 0},
		{flags, `"run": ["x", "--password", "(hidden)", "--token", "(hidden)"]`, 2},
		{flags, `"run": ["x", "--token", "(hidden)", "--password", "(hidden)", "--level", "2", "-v"]`, 0},
		{flags, `"run": ["x", "--token", "(hidden)", "--password", "new"]`, 0},
		{`"run": ["x", "--token=A", "--password=B"]`, `"run": ["x", "(hidden)"]`, 1},
	} {
		task := func(fields string) *object { return live(Ref{kindTask, "t"}, []byte(`{"group": "g", `+fields+`}`), "") }
		if whole, missing := task(c.file).unmask(task(c.cluster)); len(missing) != c.missing {
			t.Errorf("%s became %s", c.file, whole.doc)
		}
	}
}

// The first two releases list neither losses nor dependants. A group without a feed has no readers to warn.
func TestLossesAreFoundInEveryPlan(t *testing.T) {
	const column = "tables.t.columns.c"
	feed := []api.SchemaDependant{{Kind: schema.OnFeed, Name: column}}
	for _, c := range []struct {
		plan api.SchemaPlan
		want int
	}{
		{api.SchemaPlan{Drops: []string{column, "tables.u", "topics.jobs"}}, 3},
		{api.SchemaPlan{Changes: []string{column}}, 1},
		{api.SchemaPlan{Changes: []string{column}, Dependants: feed}, 1},
		{api.SchemaPlan{Drops: []string{column}, Lost: []api.SchemaLoss{{Place: column}}, Dependants: feed}, 1},
		{api.SchemaPlan{Drops: []string{"procedures.p", "tables.t.indexes.i"}, Changes: []string{"topics.jobs", "tables.t.checks[0] (a.b)"}}, 0},
	} {
		if got := schemaplan.Losses(&c.plan); len(got) != c.want {
			t.Errorf("%+v loses %q", c.plan, got)
		}
	}
}

func TestEveryKindOfCommentIsNoticed(t *testing.T) {
	for source, want := range map[string]bool{
		"# why\na: 1":                       true,
		"a: it's # don't":                   true,
		"a: [1, # why\n 2]":                 true,
		"body: |\n  return 1 # why":         true,
		`{"body": "# why\nreturn 1"}`:       true,
		`when: "a // why"`:                  true,
		"when: b // kept":                   false,
		"body: |\n  return '#1'":            false,
		"webhook: https://example.org/#top": false,
	} {
		if got := losesComments([]byte(source), []byte("when: a // kept\n")); got != want {
			t.Errorf("%q: got %t", source, got)
		}
	}
}

func TestAValueThatOneSideHidesIsNotShown(t *testing.T) {
	task := func(fields string) *object { return live(Ref{kindTask, "t"}, []byte(`{"group": "g", `+fields+`}`), "") }
	for was, is := range map[string]string{
		`"run": ["x", "--password", "SECRET"]`: `"run": ["x", "-v", "-p", "SECRET"]`,
		`"env": {"A": "SECRET"}`:               `"env": {"A": "(hidden)"}`,
	} {
		if shown := difference(shownPair(task(was), task(is))); strings.Contains(shown, "SECRET") {
			t.Error(shown)
		}
	}
}

func TestAnExportChangesNoProcedure(t *testing.T) {
	const source = `{procedures: {a: {return: "1"}, b: {body: "let x  =  [1.50,\n    2 +3]\nreturn x"}, c: {return: x, params: {x: int}, steps: [{let: {x: 1}}]}}}`
	file, text := throughFile(t, live(Ref{kindSchema, "g"}, []byte(source), ""))
	before, _ := schema.Parse([]byte(source))
	after, _ := schema.Parse(file.source)
	if was, is := string(before.Canonical()), string(after.Canonical()); was != is {
		t.Errorf("the export has changed\n%s\nto\n%s", was, is)
	}
	if !strings.Contains(text, `return: "1"`) || strings.Count(text, "body: |") != 2 {
		t.Error(text)
	}
}

func TestAnExportSaysWhyItDiscardsSomething(t *testing.T) {
	role := Ref{kindRole, "m"}
	with := objects{role: live(role, []byte(`{"role": "m", "read": ["a"]}`), "")}
	for _, c := range []struct {
		cluster    objects
		text, want string
	}{
		{with, "# why\nrole: m\nread: [b]", "the comments of FILE (it differs from the cluster's role m)"},
		{with, "# why\nrole: m\nreed: [b]", "FILE (it is invalid: FILE:3: "},
		{objects{}, "# why\nrole: m\nread: [b]", "FILE (the cluster has no role m)"},
	} {
		s := scan{root: t.TempDir()}
		file := filepath.Join(s.root, "roles", "m.yaml")
		if err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(c.text), 0o600), s.walk(".")); err != nil {
			t.Fatal(err)
		}
		var e Exported
		if _, err := e.compare(&s, &cluster{objects: c.cluster}); err != nil {
			t.Fatal(err)
		}
		if got := strings.ReplaceAll(e.question().Does, file, "FILE"); !strings.HasPrefix(got, "discards "+c.want) {
			t.Errorf("%q: %s", c.text, got)
		}
	}
}
