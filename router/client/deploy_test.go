package client_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// programHash is that of the text "program".
var programHash, _, _ = client.HashProgram(strings.NewReader("program"))

func mailer() client.TaskDefinition {
	return client.TaskDefinition{"group": "shop", "run": []string{"mailer"}, "env": map[string]string{}}
}

// deployedTask describes the task with the definition of mailer as version bb.
func deployedTask(id int, from, to, status string) string {
	return fmt.Sprintf(`{"task":"mailer","group":"shop","run":["mailer"],"program":{"sha256":%q},"deployed":"bb",
		"rollout":{"id":%d,"from":%q,"to":%q,"status":%q,"why":"it crashed","node":"n2"}}`, programHash, id, from, to, status)
}

// scripted answers with these documents or problem codes, and then repeats the last one. "drop" gives no answer.
func scripted(t *testing.T, answers ...string) (*node, *client.Client) {
	n := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		switch answer := answers[min(n, len(answers)-1)]; {
		case answer == "drop":
			panic(http.ErrAbortHandler)
		case answer[0] == '{':
			fmt.Fprint(w, answer)
		default:
			refuse(w, client.Problem{Status: http.StatusBadRequest, Code: answer, Outcome: client.NotApplied})
		}
	})
	return n, newClient(t, client.Config{}, n.URL)
}

func TestDeployUploadsOnlyWhatIsAcceptedAndMissing(t *testing.T) {
	begun, define, upload := deployedTask(7, "aa", "bb", "running"), "PUT /v1/tasks/mailer", "PUT /v1/groups/shop/files/$tasks/mailer/programs/"+programHash
	other := `{"task":"mailer","group":"shop","run":["other"],"deployed":"cc"}`
	versions := fmt.Sprintf(`{"versions":[{"id":"cc","definition":{"run":["other"]}},{"id":"bb","definition":{"group":"shop","run":["mailer"],"program":{"sha256":%q}}}]}`, programHash)
	for name, c := range map[string]struct {
		answers, requests []string
		code              string
	}{
		"new":                     {[]string{"unknown_file", `{"size":7,"sha256":"` + programHash + `"}`, begun}, []string{define, upload, define}, ""},
		"stored":                  {[]string{begun}, []string{define}, ""},
		"forbidden":               {[]string{"forbidden"}, []string{define}, "forbidden"},
		"changed by another":      {[]string{"changed"}, []string{define}, "changed"},
		"changed by a lost try":   {[]string{"drop", "changed", begun}, []string{define, define, "GET /v1/tasks/mailer"}, ""},
		"replaced at that moment": {[]string{other, versions}, []string{define, "GET /v1/tasks/mailer/versions"}, ""},
	} {
		n, cl := scripted(t, c.answers...)
		d, err := cl.Deploy(t.Context(), "mailer", mailer(), strings.NewReader("program"), client.DeployOptions{})
		var got []string
		for _, r := range n.requests() {
			got = append(got, r.method+" "+r.path)
		}
		if !slices.Equal(got, c.requests) || c.code == "" && (err != nil || d.Version != "bb") || c.code != "" && !client.HasCode(err, c.code) {
			t.Errorf("%s: %+v, %v after %q", name, d, err, got)
		}
	}
}

func TestAwaitTellsHowARolloutHasEnded(t *testing.T) {
	own := func(status string) string { return deployedTask(7, "aa", "bb", status) }
	const failed = "version bb of mailer has failed on n2: it crashed"
	outage := slices.Repeat([]string{"drop"}, 12)
	for name, c := range map[string]struct {
		answers []string
		want    string
	}{
		"done":                       {[]string{own("running"), own("running"), own("done")}, "<nil>"},
		"failed":                     {[]string{own("running"), own("returning"), own("returning"), own("failed")}, failed},
		"failed, and then replaced":  {[]string{own("running"), own("returning"), deployedTask(9, "aa", "cc", "running")}, failed},
		"replaced":                   {[]string{own("running"), deployedTask(9, "aa", "cc", "done")}, "version bb of mailer was replaced by version cc"},
		"done, and then replaced":    {[]string{own("running"), deployedTask(9, "bb", "cc", "running")}, "<nil>"},
		"deployed again by another":  {[]string{own("running"), deployedTask(9, "aa", "bb", "running"), deployedTask(9, "aa", "bb", "done")}, "<nil>"},
		"current since before":       {[]string{deployedTask(7, "bb", "cc", "returning"), deployedTask(7, "bb", "cc", "failed")}, "<nil>"},
		"taken back, and replaced":   {[]string{deployedTask(7, "bb", "bb", "running"), deployedTask(9, "bb", "cc", "running")}, "version bb of mailer was replaced by version cc"},
		"only the former version":    {[]string{deployedTask(5, "bb", "cc", "done")}, "version bb of mailer was replaced by version cc"},
		"deleted":                    {[]string{own("running"), "not_found"}, "version bb of mailer has not passed"},
		"defined without a program":  {[]string{own("running"), `{"task":"mailer","version":9}`}, "version bb of mailer has not passed"},
		"a node is behind":           {[]string{own("running"), deployedTask(5, "aa", "bb", "failed"), `{"version":3}`, own("done")}, "<nil>"},
		"the server is away a while": {slices.Concat([]string{own("running")}, outage, []string{own("done")}), "<nil>"},
		"the server stays away":      {[]string{own("running"), "drop"}, "no answer from"},
	} {
		inFakeTime(t, func(t *testing.T) {
			n, cl := scripted(t, c.answers...)
			began := time.Now()
			d, err := cl.Deploy(t.Context(), "mailer", mailer(), strings.NewReader("program"), client.DeployOptions{})
			if err == nil {
				err = d.Await(t.Context(), nil)
			}
			if !strings.HasPrefix(fmt.Sprint(err), c.want) || len(n.requests()) < len(c.answers) || time.Since(began) > 2*client.DefaultTimeout {
				t.Errorf("%s: %v after %d requests and %v", name, err, len(n.requests()), time.Since(began))
			}
		})
	}
}

func TestAVersionIsFoundByItsFirstDigits(t *testing.T) {
	list := client.TaskVersions{Versions: []client.TaskVersion{{ID: "ab12"}, {ID: "ac34"}}}
	if v, err := list.Find("AC"); err != nil || v.ID != "ac34" {
		t.Error(v, err)
	}
	for prefix, want := range map[string]string{"a": "more digits", "b": "no version b", "": "empty"} {
		if _, err := list.Find(prefix); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", prefix, err)
		}
	}
}
