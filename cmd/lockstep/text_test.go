package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/text/encoding/unicode"
)

func savedAs(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func inUTF16(text string) string {
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return wide
}

// runScript returns what the command has printed, and the bodies that it has sent.
func runScript(t *testing.T, script string) (said, sent string) {
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent += string(body)
		_, _ = io.WriteString(w, `{"status":"committed","revision":1,"result":[{"changes":1}]}`)
	})
	_, out, errs := outcome(t, "sql", "g", "--write", "--server="+s.URL, "--file", savedAs(t, "fix.sql", script))
	s.Close()
	return out + errs, sent
}

func TestAScriptIsReadHoweverItWasSaved(t *testing.T) {
	const script = "begin;\ndelete from t -- why\nwhere a = 'Jörg';\ncommit;\n"
	for _, saved := range []string{"\ufeff" + script, inUTF16(script), strings.ReplaceAll(script, "\n", "\r")} {
		if said, sent := runScript(t, saved); !strings.Contains(sent, `"delete from t -- why\nwhere a = 'Jörg';"`) {
			t.Errorf("%q: sent %s and said %s", saved, sent, said)
		}
	}
}

func TestNothingOfAScriptInLatin1Runs(t *testing.T) {
	said, sent := runScript(t, "delete from t;\ninsert into t (a) values ('J\xf6rg');\n")
	if sent != "" || !strings.Contains(said, "line 2: this is not UTF-8 text") {
		t.Errorf("sent %s and said %s", sent, said)
	}
}

func TestATokenFileMayComeFromPowerShell(t *testing.T) {
	var got string
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		_, _ = io.WriteString(w, `{"revision":1,"columns":[],"rows":[]}`)
	})
	_, _, errs := outcome(t, "sql", "g", "select 1", "--server="+s.URL, "--token-file", savedAs(t, "token", inUTF16("abc\r\n")))
	s.Close()
	if got != "Bearer abc" {
		t.Errorf("sent %q and said %s", got, errs)
	}
}

func TestSchemaCheckRefusesMistakesAndWarnsOfAborts(t *testing.T) {
	for result, want := range map[string][2]int{"{'id': id}": {0, 0}, "date('1.3.')": {0, 1}, "{id: id}": {1, 1}, "8 // 2": {1, 1}, "500 -- 450": {1, 1}} {
		file := savedAs(t, "schema.yaml", inUTF16("procedures:\n  p:\n    body: |\n      let id = 'a'\n      return "+result))
		lenient, _, _ := outcome(t, "schema", "check", file)
		strict, _, errs := outcome(t, "schema", "check", "--strict", file)
		if got := [2]int{lenient, strict}; got != want {
			t.Errorf("%s: got the exit codes %v and %s", result, got, errs)
		}
	}
}

func TestANodeReviewsWhatItIsSent(t *testing.T) {
	t.Parallel()
	const (
		schema = "tables: {t: {key: [id], columns: {id: {type: int}}}}\ntopics: {news: {}}\n"
		body   = schema + "procedures:\n  p:\n    body: |\n      let id = 'a'\n      return "
		role   = "role: r\nread:\n- table: t\n  when: "
	)
	server := addresses(startOneNode(t, "--group", "g", "--schema", savedAs(t, "schema.yaml", schema)))
	for _, c := range []struct {
		path, document string
		status         int
		want           string
	}{
		{"groups/g/schema", body + "500 -- 450", 422, "line 7: column 18: -- begins no comment"},
		{"groups/g/schema", inUTF16(body + "{id: id}"), 422, "this key is the value of id"},
		{"groups/g/topics/news/consumers/c", `{"filter": "size(key) < 5 -- 4"}`, 422, "-- begins no comment"},
		{"roles/r", role + "! (row.id == 1)", 400, "line 4: YAML reads a leading !"},
		{"roles/r", role + "row.id < 500 -- 450", 422, "line 4: -- begins no comment"},
		{"roles/r", role + "caller.name == ‘ann’", 422, "curly quote"},
		{"roles/r", role + "|\n    true &&\n    row.di == 1", 422, "line 6: no field di"},
		{"roles/r", role + "row.id < 500 // 2", 422, "doesn't divide"},
		{"tasks/greeter", "group: g\nlabels: {text: a}\npayload: “Hello”", 400, "line 3: YAML takes"},
	} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+server+"/v1/"+c.path, strings.NewReader(c.document))
		request.Close = true
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		said, _ := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if answer.StatusCode != c.status || !strings.Contains(string(said), c.want) {
			t.Errorf("%q: got %d %s", c.document, answer.StatusCode, said)
		}
	}
}

func TestPolicyCheckRefusesMistakes(t *testing.T) {
	file := savedAs(t, "idle.yaml", "policy: idle\ntask: primary\nrequire:\n- node.cpu < 5 -- 4")
	if code, out, errs := outcome(t, "policy", "check", file); code != 1 || !strings.Contains(errs, "-- begins no comment") {
		t.Errorf("got the exit code %d and %s%s", code, out, errs)
	}
}

func TestOnlyATestFileMayHaveDoubtfulText(t *testing.T) {
	t.Parallel()
	const (
		schema = "tables: {t: {key: [id], columns: {id: {type: string}}}}"
		tests  = "schema: {" + schema + "}\ntests:\n- {name: greets, given: {t: [{id: “Hello”}]}, rows: {t: [{id: '“Hello”'}]}}"
		task   = "group: g\nlabels: {text: a}\npayload: “Hello”"
	)
	server := "--server=" + addresses(startOneNode(t, "--group", "g"))
	folder := t.TempDir()
	if err := os.CopyFS(folder, fstest.MapFS{"tasks/exported.yaml": {Data: []byte(task)}}); err != nil {
		t.Fatal(err)
	}
	settings := savedAs(t, "node.yaml", "name: n1\nbootstrap: true\ndata: “d”")
	address := func() string { return fmt.Sprint("127.0.0.1:", freePort(t, 1)) }
	for _, args := range [][]string{
		{"schema", "test", savedAs(t, "t.test.yaml", tests)},
		{"task", "apply", "greeter", savedAs(t, "greeter.yaml", task), server},
		{"apply", folder, "--dry-run", server},
		{"serve", "--check-config", "--config", settings, "--data", t.TempDir(), "--http", address(), "--raft", address()},
	} {
		code, out, errs := outcome(t, args...)
		said, isRefused := out+errs, args[0] != "schema"
		if (code != 0) != isRefused || strings.Count(said, "curly quotes") != 1 || !regexp.MustCompile(`(line |yaml:)3\b`).MatchString(said) {
			t.Errorf("%q: got the exit code %d and %s", args, code, said)
		}
	}
}
