package node_test

import (
	"strings"
	"testing"

	"lockstep/router/tasks"
)

// Whoever copies the files that the feed names must be able to read them.
func TestTheFeedShowsVersionsOnlyToAdmins(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	path := tasks.ProgramPath("web", hashOfFile("a"))
	m.files(t).put(path, "a").is(201)
	m.files(t).put("notes", "a").is(201)
	admin, writer := m.grant("", "ann", "admin"), m.grant("", "bob", "writer")
	awaits(t, "authentication is on", func() bool {
		status, _ := m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
	for _, token := range []string{admin, writer} {
		for _, filter := range []string{"", "&topics=$files"} {
			_, text := m.as(token, "GET", "/v1/groups/bank/changes?from=0&follow=false"+filter, "")
			if !strings.Contains(text, `"path":"notes"`) || strings.Contains(text, path) != (token == admin) {
				t.Errorf("admin: %v, filter %q: %s", token == admin, filter, text)
			}
		}
	}
}
