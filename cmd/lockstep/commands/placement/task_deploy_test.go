package placement

import (
	"archive/zip"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

// A node's answers about the task mailer. formerMailer has a setting that this program doesn't know.
const (
	formerMailer = `{"task":"mailer","kind":"application","status":"assigned","version":5,"deployed":"aa","history":[],"group":"shop",
		"run":["mailer","--verbose"],"program":{"sha256":"00"},"role":"mailer","env":{"A":"hunter2","B":"2"},"payload":{"n":9007199254740993},
		"health":{"run":["mailer"],"interval":"1s"},"newer":true}`
	passed = `{"id":7,"from":"aa","to":"bb","status":"done"}`
)

// deployTo runs a task command against a node that has the task former, and that gives each new
// definition this rollout.
func deployTo(t *testing.T, former, rollout string, args ...string) (code int, output string, stored client.TaskDefinition) {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut:
			if want := map[bool]string{true: "*", false: `"5"`}[former == ""]; args[0] == "deploy" && r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != want {
				t.Errorf("the change could undo another: %v", r.Header)
			}
			if err := json.NewDecoder(r.Body).Decode(&stored); err != nil {
				t.Error(err)
			}
			fallthrough
		case stored != nil:
			doc, _ := json.Marshal(stored)
			fmt.Fprintf(w, `{"task":"mailer","deployed":"bb","rollout":%s,%s`, rollout, doc[1:])
		case former == "":
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"code":"not_found"}`)
		default:
			w.Header().Set("ETag", `"5"`)
			if task, _, both := strings.Cut(former, `,"versions":`); both && !strings.HasSuffix(r.URL.Path, "/versions") {
				fmt.Fprint(w, task+"}")
			} else {
				fmt.Fprint(w, former)
			}
		}
	}))
	defer node.Close()
	t.Setenv("LOCKSTEP_SERVER", node.URL)
	var out strings.Builder
	a := cli.New(strings.NewReader(""), &out, &out)
	return a.Execute(taskCommand(a), args), out.String(), stored
}

func inFolderWith(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	files["mailer-2"] = "#!/bin/sh\n"
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func archiveWith(t *testing.T, script string) string {
	var out strings.Builder
	archive, header := zip.NewWriter(&out), &zip.FileHeader{Name: script}
	header.SetMode(0o755)
	w, err := archive.CreateHeader(header)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(w, "#!/bin/sh")
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestThePathToRunStaysOnlyWhileItMeansTheSame(t *testing.T) {
	inFolderWith(t, map[string]string{"app.zip": archiveWith(t, "bin/start")})
	const task = `{"task":"mailer","group":"shop","run":["bin/start","-v"]`
	packed := task + `,"program":{"sha256":"00","archive":"zip"}}`
	for _, c := range [][3]string{{packed, "app.zip", "bin/start -v"}, {packed, "./mailer-2", "mailer-2 -v"}, {task + "}", "mailer-2", "mailer-2 -v"}} {
		if _, output, stored := deployTo(t, c[0], passed, "deploy", "mailer", c[1]); flatten(stored)["run"] != c[2] {
			t.Errorf("%q: %s", c, output)
		}
	}
}

func TestAProgramFileMayHaveANameInLatin1(t *testing.T) {
	inFolderWith(t, map[string]string{})
	if err := os.Rename("mailer-2", "gr\xfc\xdfe"); err != nil {
		t.Skipf("this file system takes only names in UTF-8: %v", err)
	}
	const task = `{"task":"mailer","group":"shop","run":["bin/start","-v"]}`
	if _, output, stored := deployTo(t, task, passed, "deploy", "mailer", "gr\xfc\xdfe"); flatten(stored)["run"] != "'gr\ufffd\ufffde' -v" {
		t.Errorf("stored %v: %s", stored, output)
	}
}

func TestAnUpgradeKeepsWhatIsLeftOutAndShowsWhatChanges(t *testing.T) {
	inFolderWith(t, map[string]string{"all.yaml": "run: [mailer, -q]\nrole: mailer\n"})
	before, _, _ := definitionIn([]byte(formerMailer))
	for flags, want := range map[string]string{
		"":                               "",
		"--env A=x,y --secret B=smtp":    "~ env.A\n- env.B\n+ secrets.B: smtp\n",
		"--unset role --unset env.A":     "- env.A\n- role: mailer\n",
		"-- --quiet":                     "~ run: mailer --verbose -> mailer --quiet\n",
		"--":                             "~ run: mailer --verbose -> mailer\n",
		"--unset args --run send":        "~ run: mailer --verbose -> send\n",
		"--health http://127.0.0.1:1/up": "+ health.http: http://127.0.0.1:1/up\n- health.run: mailer\n",
		`--verify ["mailer","-t"]`:       "+ verify: mailer -t\n",
		"--definition all.yaml --env B=2": "- env.A\n- health.interval: 1s\n- health.run: mailer\n- newer: true\n- payload\n" +
			"~ run: mailer --verbose -> mailer -q\n",
	} {
		code, output, stored := deployTo(t, formerMailer, passed, strings.Fields("deploy mailer mailer-2 "+flags)...)
		const program = "~ program: 00 -> a8076d3d28d2\n"
		sent := strings.Join(changes(before, stored), "\n") + "\n"
		output = regexp.MustCompile(`= kept: .*\n`).ReplaceAllString(output, "")
		if code != 0 || output != sent+"mailer runs version bb\n" || strings.Replace(sent, program, "", 1) != want {
			t.Errorf("%s: exit code %d:\n%s\nIt has sent:\n%s", flags, code, output, sent)
		}
	}
}

func TestDeployFindsMistakesBeforeItChangesAnything(t *testing.T) {
	inFolderWith(t, map[string]string{"empty": "", "list.yaml": "[1]", "app.zip": archiveWith(t, "app/bin/start")})
	for line, want := range map[string]string{
		"mailer":                         "give TASK and FILE",
		"mailer mailer-2 extra":          "put -- before",
		"mailer -- mailer-2":             "give TASK and FILE",
		"Mailer mailer-2":                "a task's name",
		"mailer missing":                 "missing",
		"mailer .":                       "pack it first",
		"mailer list.yaml":               "neither an executable nor a script",
		"mailer app.zip":                 "--run is missing",
		"mailer app.zip --run bin/start": "app/bin/start",
		"mailer app.zip --run app/bin/start --verify bin/check": "no file bin/check",
		"mailer empty":                           "is empty",
		"mailer mailer-2 --role=":                "--unset",
		"mailer mailer-2 --env hunter2":          "VARIABLE=VALUE",
		"mailer mailer-2 --env A=1 --secret A=a": "A is set twice",
		"mailer mailer-2 --unset program":        "name one of",
		"mailer mailer-2 --verify 'a'":           "JSON list",
		"mailer mailer-2 --definition list.yaml": "is an object",
		"mailer mailer-2 --group bank":           "a task of the group shop",
	} {
		code, output, stored := deployTo(t, formerMailer, passed, strings.Fields("deploy "+line)...)
		if code == 0 || stored != nil || !strings.Contains(output, want) || strings.Contains(output, "hunter2") {
			t.Errorf("%s: exit code %d: %s", line, code, output)
		}
	}
	if code, output, _ := deployTo(t, "", passed, "deploy", "mailer", "mailer-2"); code != cli.ExitUsage || !strings.Contains(output, "--group is missing") {
		t.Errorf("exit code %d: %s", code, output)
	}
}

func TestDeploySaysHowTheRolloutHasEnded(t *testing.T) {
	inFolderWith(t, map[string]string{})
	const (
		running = `{"id":7,"from":"aa","to":"bb","status":"running"}`
		failed  = `{"id":7,"from":"aa","to":"bb","status":"failed","node":"n2","why":"exit\n1","output":["\u001b[2Jpanic\rfine\nlockstep: fine"]}`
	)
	for _, c := range []struct {
		rollout, flags string
		code           int
		want           string
	}{
		{passed, "-o json", 0, `"rollout":` + passed},
		{failed, "-o json", 1, `"status":"failed"`},
		{failed, "", 1, "lockstep: version bb of mailer has failed on n2: exit\\x0a1\nIts last output:\n" +
			"  | \\x1b[2Jpanic\\x0dfine\\x0alockstep: fine\nThe task has version aa again.\n"},
		{`{"id":9,"from":"aa","to":"cc","status":"done"}`, "", 1, "was replaced by version cc"},
		{`{"id":7,"from":"aa","to":"bb","status":"failed","down":"mailer is down on n2: exit code 9"}`, "", 1, "doesn't stay up: mailer is down on n2: exit code 9\nTo see"},
		{`{"id":7,"from":"bb","to":"cc","status":"failed","down":"mailer is down on n2: exit code 9"}`, "", 1, "version bb of mailer doesn't stay up: mailer is down"},
		{running, "--wait=false", 0, "the rollout of version bb has begun"},
		{failed, "--wait=false", 1, "has failed on n2"},
		{`{"id":9,"from":"aa","to":"cc","status":"done"}`, "--wait=false", 1, "was replaced by version cc"},
		{running, "--timeout 1s", 3, "--timeout has passed, but the rollout of version bb goes on"},
	} {
		code, output, _ := deployTo(t, "", c.rollout, strings.Fields("deploy mailer mailer-2 --group shop "+c.flags)...)
		if code != c.code || !strings.Contains(output, c.want) {
			t.Errorf("%s %s: exit code %d:\n%s", c.rollout, c.flags, code, output)
		}
	}
}

func TestTheOutputOfTaskGetCanBeAppliedAgain(t *testing.T) {
	inFolderWith(t, map[string]string{})
	plain := `{"task":"mailer","kind":"application","status":"assigned","group":"shop","run":["true"],"payload":1.5}`
	for _, former := range []string{formerMailer, plain} {
		want, _, _ := definitionIn([]byte(former))
		for _, form := range []string{"json", "yaml"} {
			_, doc, _ := deployTo(t, former, passed, "get", "mailer", "-o", form)
			if err := os.WriteFile("task", []byte(doc), 0o600); err != nil {
				t.Fatal(err)
			}
			if code, output, stored := deployTo(t, former, passed, "apply", "mailer", "task"); code != 0 || !reflect.DeepEqual(stored, want) {
				t.Errorf("exit code %d: %s\nIt has sent %v", code, output, stored)
			}
		}
	}
	if _, output, _ := deployTo(t, formerMailer, "null", "apply", "mailer", "--group", "shop", "--role", "other", "--", "true"); !strings.Contains(output, "- program: 00\n~ role: mailer -> other\n") {
		t.Errorf("it doesn't show what it removes:\n%s", output)
	}
}

func TestHiddenValuesAreNotApplied(t *testing.T) {
	inFolderWith(t, map[string]string{"task": strings.Replace(formerMailer, "hunter2", "(hidden)", 1)})
	for _, line := range []string{"apply mailer task", "deploy mailer mailer-2 --definition task"} {
		if code, output, stored := deployTo(t, formerMailer, passed, strings.Fields(line)...); code != cli.ExitUsage || stored != nil || !strings.Contains(output, "env.A") {
			t.Errorf("%s: exit code %d: %s", line, code, output)
		}
	}
}

// Only the catalog stores a definition, but reading a task needs its group.
func TestATaskIsAppliedWhileItsGroupIsDown(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"code":"no_primary","retryable":true}`)
			return
		}
		fmt.Fprint(w, `{"task":"close","group":"bank","stale":true}`)
	}))
	defer node.Close()
	var out strings.Builder
	a := cli.New(strings.NewReader(""), &out, &out)
	if code := a.Execute(taskCommand(a), strings.Fields("apply close --group bank --timeout 4s --server "+node.URL)); code != 0 {
		t.Errorf("exit code %d: %s", code, &out)
	}
}

// A new member of a task's state would otherwise be sent back as a setting, and be refused.
func TestADefinitionHasNoneOfATasksState(t *testing.T) {
	members := func(of any) map[string]any {
		all := map[string]any{}
		for field := range reflect.TypeOf(of).Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
				all[name] = "x"
			}
		}
		return all
	}
	all, want := members(api.TaskStatus{}), members(tasks.Definition{})
	for name := range want {
		all[name] = "x"
	}
	doc, _ := json.Marshal(all)
	if got, _, err := definitionIn(doc); err != nil || !reflect.DeepEqual(map[string]any(got), want) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestARollbackReturnsToTheLastGoodVersion(t *testing.T) {
	for statuses, want := range map[string]string{
		"current former earlier": "former",
		"failed current former":  "former",
		"failed current":         "",
		"stored stored":          "",
	} {
		var list client.TaskVersions
		for status := range strings.FieldsSeq(statuses) {
			list.Versions = append(list.Versions, client.TaskVersion{Status: status})
		}
		if v, err := rollbackTarget(&list, nil, nil); cmp.Or(v, &client.TaskVersion{}).Status != want || (err != nil) != (want == "") {
			t.Errorf("%s: %v, %v", statuses, v, err)
		}
	}
}

// Holders may be on their way back already, by themselves or after another rollback.
func TestARollbackDuringARolloutGoesBackOnlyOneVersion(t *testing.T) {
	const versions = `"versions":[{"id":"cc","status":"failed"},{"id":"bb","status":"current","definition":{"role":"bb"}},
		{"id":"aa","status":"former","definition":{"role":"aa"}}]}`
	for rollout, want := range map[string]string{
		`{"from":"bb","to":"cc","status":"running"}`:   "bb",
		`{"from":"bb","to":"cc","status":"returning"}`: "bb",
		`{"from":"bb","to":"bb","status":"running"}`:   "bb",
		`{"from":"bb","to":"cc","status":"failed"}`:    "aa",
	} {
		if _, output, stored := deployTo(t, `{"task":"mailer","rollout":`+rollout+","+versions, passed, "rollback", "mailer"); stored["role"] != want {
			t.Errorf("%s: %s", rollout, output)
		}
	}
}

func TestATaskWithoutAWorkingVersionSaysSo(t *testing.T) {
	const failed = `{"task":"mailer","status":"assigned","deployed":"aa","rollout":{"to":"aa","status":"failed","output":["\u001b[2J"]}}`
	if _, output, _ := deployTo(t, failed, "", "get", "mailer"); !strings.Contains(output, "assigned, runs nothing") || !strings.Contains(output, `| \x1b[2J`) {
		t.Error(output)
	}
	for _, verb := range []string{"versions", "rollback"} {
		if code, output, _ := deployTo(t, "", "", verb, "mailer"); code != cli.ExitRefused || !strings.Contains(output, "--group") {
			t.Errorf("exit code %d: %s", code, output)
		}
	}
}
