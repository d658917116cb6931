package placement

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

// twoVersions can end the task that deployTo gets.
const twoVersions = `"versions":[
	{"id":"bb","status":"failed","definition":{"run":["mailer"],"role":"new","env":{"A":"hunter2"}}},
	{"id":"aa","status":"current","definition":{"group":"shop","run":["mailer","-v"],"program":{"sha256":"00"},"role":"old","env":{"A":"hunter1"}}}]`

func wantAll(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) || strings.Contains(output, "hunter") {
			t.Errorf("want %q and no values of variables:\n%s", part, output)
		}
	}
}

func TestARollbackListsTheVersionsAndTakesAnotherRole(t *testing.T) {
	const task = `{"task":"mailer","group":"shop",` + twoVersions + "}"
	_, output, _ := deployTo(t, task, passed, "rollback", "mailer")
	wantAll(t, output, "lockstep task rollback mailer VERSION --group shop", "\naa       current")
	_, output, stored := deployTo(t, task, passed, "rollback", "mailer", "aa", "--role", "forked")
	if wantAll(t, output, "version aa with your changes is version bb"); stored["role"] != "forked" {
		t.Errorf("it has sent %v", stored)
	}
}

func TestSettingsAreKeptOnlyFromAVersionThatHasPassed(t *testing.T) {
	inFolderWith(t, map[string]string{})
	const task = `{"task":"mailer","group":"shop","deployed":"bb","run":["mailer"],"program":{"sha256":"00"},"role":"new","rollout":`
	for _, c := range [][3]string{
		{`{"to":"bb","status":"failed"}`, "", "none of its settings are kept"},
		{`{"to":"bb","status":"running"}`, "", "- role: new"},
		{`{"from":"aa","to":"bb","status":"running"}`, "old", "= kept: env.A, role, run\n"},
		{`{"from":"aa","to":"bb","status":"done"}`, "new", "= kept: role, run"},
		{`{"from":"bb","to":"cc","status":"failed"}`, "new", "= kept: role, run"},
	} {
		answer := task + c[0] + "}"
		if c[1] == "old" {
			answer = task + c[0] + "," + twoVersions + "}"
		}
		_, output, stored := deployTo(t, answer, passed, "deploy", "mailer", "mailer-2")
		if wantAll(t, output, c[2]); stored["group"] != "shop" || settingText(stored["role"]) != c[1] {
			t.Errorf("%s: it has sent %v", c[0], stored)
		}
	}
}

func TestHabitsFromAShellGetTheirFix(t *testing.T) {
	inFolderWith(t, map[string]string{"app.zip": archiveWith(t, "my worker.py")})
	for line, want := range map[string]string{
		"deploy,mailer,mailer-2,--verify,a && b":            "put the commands into a script",
		"deploy,mailer,mailer-2,--health,127.0.0.1:8080/ok": "--health: write a whole URL that begins with http://",
		"deploy,mailer,mailer-2,--run,python3 worker.py":    "#!/usr/bin/env python3",
		"deploy,mailer,app.zip,--run,python3 worker.py":     "#!/usr/bin/env python3",
		"deploy,mailer,app.zip,--run,python3,--,worker.py":  "#!/usr/bin/env python3",
		"deploy,mailer,app.zip,--run,my worker.py":          "mailer runs version",
		"deploy,mailer,mailer-2,--listen,:80":               "put -- before",
		"deploy,mailer,mailer-2,-listen,:80":                "put -- before",
		"apply,mailer,--group,shop,mailer,--verbose":        "put -- before",
	} {
		_, output, _ := deployTo(t, "", passed, strings.Split(strings.Replace(line, ",", ",--group=shop,", 1), ",")...)
		wantAll(t, output, want)
	}
}

func TestAShortJobNeedsNoDefinitionFile(t *testing.T) {
	inFolderWith(t, map[string]string{})
	_, output, stored := deployTo(t, "", passed, strings.Fields("deploy mailer mailer-2 --group shop --healthy-for 0s --restart on-failure")...)
	if stored["restart"] != "on-failure" {
		t.Errorf("it has sent %v:\n%s", stored, output)
	}
}

func TestDeletingADeployedTaskNamesTheWayBack(t *testing.T) {
	_, output, _ := deployTo(t, `{"task":"mailer","group":"shop","deployed":"bb"}`, "", "delete", "mailer")
	wantAll(t, output, "lockstep task rollback mailer bb --group shop")
}

func TestExplainFindsTheGroupOfATask(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if question, _ := io.ReadAll(r.Body); r.Method == http.MethodPost && !strings.Contains(string(question), `group: "shop"`) {
			t.Errorf("it asks %s", question)
		}
		fmt.Fprint(w, `{"task":"mailer","group":"shop"}`)
	}))
	defer node.Close()
	for task, want := range map[string]string{"mailer": "mailer of shop", "primary": "--group is missing"} {
		var out strings.Builder
		a := cli.New(strings.NewReader(""), &out, &out)
		a.Execute(policyExplain(a), []string{task, "--server", node.URL})
		wantAll(t, out.String(), want)
	}
}

func TestGetShowsTheChecksAndWhereALongReasonGoesOn(t *testing.T) {
	const task = `{"task":"mailer","group":"shop","health":{"http":"http://127.0.0.1:1/ok"},"verify":["check","-q"],"history":[{"why":"n1 can't…"}]}`
	_, output, _ := deployTo(t, task, "", "get", "mailer")
	wantAll(t, output, "health.http  http://127.0.0.1:1/ok", "verify       check -q", "lockstep policy explain mailer --group shop")
}

func TestVersionsShowWhatHasChanged(t *testing.T) {
	_, output, _ := deployTo(t, "{"+twoVersions+"}", "", "versions", "mailer")
	wantAll(t, output, "~ env.A", "~ role: old -> new, ~ run\n")
	const hidden = `{"definition":{"env":{"A":"(hidden)"}}}`
	_, output, _ = deployTo(t, `{"versions":[`+hidden+","+hidden+"]}", "", "versions", "mailer")
	wantAll(t, output, "~ env\n")
}

func TestEachChangeOfATaskShowsTheWarnings(t *testing.T) {
	inFolderWith(t, map[string]string{"deployed.json": `{"group":"shop","run":["mailer"],"program":{"sha256":"00"}}`})
	for _, line := range []string{"apply mailer --group shop -- mailer", "apply mailer deployed.json", "deploy mailer mailer-2", "rollback mailer aa"} {
		_, output, _ := deployTo(t, `{"task":"mailer","group":"shop",`+twoVersions+"}", passed+`,"warnings":["no role"]`, strings.Fields(line)...)
		wantAll(t, output, "lockstep: warning: no role\n")
	}
}

func TestApplyRemovesNothingSilently(t *testing.T) {
	const task = `{"task":"mailer","group":"shop","run":["mailer"],`
	for former, want := range map[string]string{
		task + `"role":"mailer"}`:        "- role: mailer\n",
		task + `"env":{"A":"hunter2"}}`:  "- env.A\n",
		task + `"secrets":{"B":"smtp"}}`: "- secrets.B: smtp\n",
		"unreadable":                     "the former definition could not be read",
	} {
		_, output, _ := deployTo(t, former, "null", "apply", "mailer", "--group", "shop", "--", "mailer")
		wantAll(t, output, want)
	}
}

// A backup that began before the command lacks the writes since then.
func TestRunDoesNotPassOffAnEarlierRun(t *testing.T) {
	for _, c := range []struct {
		earlier, wait string
		first, want   int32
		warns         bool
	}{
		{`"by":"schedule","status":"running"`, "true", 7, 8, false},
		{`"by":"schedule","status":"running"`, "false", 7, 7, true},
		{`"by":"request","status":"running"`, "true", 7, 7, true},
		{`"by":"schedule","status":"done"`, "true", 8, 8, false},
	} {
		var asked atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				fmt.Fprintf(w, `{"task":"backup","runs":[{"id":7,%s}]}`, c.earlier)
			} else {
				fmt.Fprintf(w, `{"id":%d,"status":"done"}`, c.first+asked.Add(1)-1)
			}
		}))
		var out, notes strings.Builder
		a := cli.New(strings.NewReader(""), &out, &notes)
		code := a.Execute(taskCommand(a), strings.Fields("run backup --group bank -o yaml --wait="+c.wait+" --server "+node.URL))
		node.Close()
		if code != 0 || !strings.Contains(out.String(), fmt.Sprint("id: ", c.want)) || strings.Contains(notes.String(), "began before") != c.warns {
			t.Errorf("%+v: exit code %d\n%s%s", c, code, &out, &notes)
		}
	}
}
