package placement

import (
	"strings"
	"testing"
)

// The fake node gives one answer, so it has both a task and its versions.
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
