package node_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/node"
)

const (
	mailSchema = `{"tables": {"sent": {"key": ["id"], "columns": {"id": {"type": "int"}}}}, "topics": {"jobs": {}, "idle": {}}}`
	mailPath   = "/v1/groups/mail"
	mailWork   = mailPath + "/topics/jobs/consumers/work"
	mailIdle   = mailPath + "/topics/idle/consumers/work"
)

// mailScene is a cluster whose task mailer writes its tokens to files. n4 has no copy of its group.
type mailScene struct {
	t      *testing.T
	nodes  []*member
	n4     *member
	folder string
	taken  []string // the tokens that next has returned
}

func newMailScene(t *testing.T) *mailScene {
	s := &mailScene{t: t, folder: t.TempDir()}
	// This keeper only claims that its command runs.
	keeper := `echo "pid $$"; echo "$LOCKSTEP_TOKEN" >>'` + s.folder + `'/"$LOCKSTEP_TASK"; while read order && [ "$order" = hold ]; do :; done`
	runs := func(cfg *node.Config) {
		cfg.Commands, cfg.Keeper = []string{"/bin/true"}, []string{"/bin/sh", "-c", keeper}
	}
	s.nodes = cluster(t, 3, 0, runs)
	s.n4 = newMember(t, "n4", s.nodes[0].cfg.Raft)
	runs(&s.n4.cfg)
	s.n4.start()
	s.n4.awaitReady()
	s.n4.must("POST", "/v1/groups", `{"name": "mail", "nodes": ["n1", "n2", "n3"]}`)
	s.n4.must("POST", "/v1/groups", `{"name": "other", "nodes": ["n4"]}`)
	s.n4.must("PUT", mailPath+"/schema", mailSchema)
	s.n4.must("PUT", "/v1/groups/other/schema", mailSchema)
	s.n4.must("PUT", mailWork, `{}`)
	s.n4.must("PUT", mailIdle, `{}`)
	return s
}

// next waits until a command of the task has got another token.
func (s *mailScene) next(task string) (token string) {
	s.t.Helper()
	awaits(s.t, "a command has a new token", func() bool {
		text, _ := os.ReadFile(filepath.Join(s.folder, task))
		lines := strings.Split(string(text), "\n")
		if len(lines) > 1 {
			token = lines[len(lines)-2]
		}
		return token != "" && !slices.Contains(s.taken, token)
	})
	s.taken = append(s.taken, token)
	return token
}

// mailRequest is a request with an idempotency key, if key is set.
type mailRequest struct{ method, path, key, body string }

func (s *mailScene) open(m *member, token string, r mailRequest) *http.Response {
	s.t.Helper()
	headers := []string{bearer(token), optional("Idempotency-Key: ", r.key)}
	if strings.HasSuffix(r.body, "\n") {
		headers = append(headers, linesBody)
	}
	return m.open(r.method, r.path, strings.NewReader(r.body), headers...)
}

// expect repeats a request while the cluster is unavailable, as clients do, and checks the answer.
func (s *mailScene) expect(m *member, token string, r mailRequest, status int, part string) (text string) {
	s.t.Helper()
	var got int
	awaits(s.t, "the cluster answers", func() bool {
		rs := s.open(m, token, r)
		body, _ := io.ReadAll(rs.Body)
		got, text = rs.StatusCode, string(body)
		return got < 500
	})
	if got != status || !strings.Contains(text, part) {
		s.t.Errorf("%.200v at %s: got %d %s, want %d with %s", r, m.cfg.Name, got, text, status, part)
	}
	return text
}

func sendMail(id int) string {
	return fmt.Sprintf(`"steps": [{"insert": {"table": "sent", "row": {"id": %d}}}]`, id)
}

func mailTransaction(id int) mailRequest {
	return mailRequest{"POST", mailPath + "/transactions", fmt.Sprint("mail-", id), "{" + sendMail(id) + "}"}
}

func mailPart(id int, group, more string) mailRequest {
	r := mailTransaction(id)
	r.body = fmt.Sprintf(`{%s "parts": [{"group": %q, %s}]}`, more, group, sendMail(id))
	return r
}

func TestSlowAFormerHolderIsFencedByItsToken(t *testing.T) {
	t.Parallel()
	s := newMailScene(t)
	n4, admin := s.n4, s.n4.grant("", "admin", "admin")
	s.n4.enableAuthentication(admin)
	s.expect(n4, admin, mailRequest{"PUT", "/v1/tasks/mailer", "", `{"group": "mail", "run": ["true"], "role": "writer"}`}, 201, "")
	former := s.next("mailer")
	s.expect(n4, former, mailRequest{"GET", "/v1/auth", "", ""}, 200, `"task:mailer"`)
	inTime := s.expect(n4, former, mailTransaction(1), 200, "committed")
	s.expect(n4, former, mailPart(2, "mail", ""), 200, "committed")
	s.expect(n4, former, mailPart(3, "mail", `"hold": "5m",`), 202, "prepared")
	s.expect(n4, former, mailRequest{"POST", mailPath + "/topics/jobs", "", `{"value": 1}`}, 200, "")
	_, receipt, _ := strings.Cut(s.expect(n4, former, mailRequest{"POST", mailWork + "/receive", "", `{"lease": "5m"}`}, 200, "receipt"), `"receipt":"`)
	receipt, _, _ = strings.Cut(receipt, `"`)
	large := mailRequest{"PUT", mailPath + "/files/large", "large", strings.Repeat("x", filePiece+1)}
	s.expect(n4, former, large, 201, "")

	for _, r := range []mailRequest{
		{"POST", "/v1/groups/other/transactions", "k", `{"steps": []}`}, mailPart(9, "other", ""),
		{"POST", "/v1/auth/session", "", "{}"}, {"POST", "/v1/auth/tokens", "", `{"name": "lasting", "roles": ["writer"]}`}, {"GET", "/v1/tasks", "", ""},
	} {
		s.expect(n4, former, r, 403, "works only in the group mail")
	}

	status := s.expect(n4, admin, mailRequest{"GET", "/v1/tasks/mailer", "", ""}, 200, "")
	at := slices.IndexFunc(s.nodes, func(m *member) bool { return strings.Contains(status, `"holder":"`+m.cfg.Name+`"`) })
	survivor := s.nodes[(at+1)%3]
	feed := s.open(survivor, former, mailRequest{"GET", mailPath + "/changes", "", ""})
	s.nodes[at].crash()
	successor := s.next("mailer")

	writes := []struct {
		mailRequest
		status int
	}{
		{mailTransaction(4), 200},
		{mailRequest{"POST", mailWork + "/ack", "ack", fmt.Sprintf(`{"receipts": [%q]}`, receipt)}, 200},
		{mailRequest{"POST", mailPath + "/topics/jobs", "append", `{"value": 2}`}, 200},
		{mailRequest{"PUT", mailPath + "/files/report", "upload", "text"}, 201},
		{mailPart(5, "mail", ""), 200},
		{mailPart(6, "mail", `"hold": "5m",`), 202},
		{mailRequest{"POST", mailPath + "/transactions/mail-3/commit", "", ""}, 200},
		{mailRequest{"POST", mailPath + "/transactions/mail-6/abort", "", ""}, 200},
	}
	for _, w := range writes {
		s.expect(survivor, former, w.mailRequest, 409, `"code":"fenced"`)
		s.expect(n4, former, w.mailRequest, 409, `"code":"fenced"`)
		s.expect(n4, successor, w.mailRequest, w.status, "")
	}
	for _, m := range []*member{survivor, n4} {
		s.expect(m, former, mailTransaction(1), 200, inTime)
		s.expect(m, successor, mailTransaction(1), 200, inTime)
		s.expect(m, former, mailPart(2, "mail", ""), 200, "committed")
		s.expect(m, former, large, 201, "")
		s.expect(m, former, mailRequest{"PUT", large.path, "late", large.body}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"POST", mailPath + "/transactions", "", "{" + sendMail(7) + "}\n"}, 200, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"POST", mailPath + "/batch", "", `{"key": "b", "transaction": {` + sendMail(8) + "}}\n"}, 200, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"POST", mailPath + "/transactions?dry_run=true", "", "{" + sendMail(8) + "}"}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"GET", mailPath + "/tables/sent/rows", "", ""}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"GET", mailPath + "/files/report", "", ""}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"GET", mailPath + "/changes?follow=false", "", ""}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"POST", mailPath + "/sql", "", `{"sql": "select 1"}`}, 409, `"code":"fenced"`)
		s.expect(m, former, mailRequest{"POST", mailPath + "/evaluate", "", `{"id": "f", "statements": [{"sql": "select 1"}]}`}, 409, `"code":"fenced"`)
		s.expect(m, successor, mailRequest{"POST", mailPath + "/query", "", `{"steps": [{"scan": {"table": "sent", "as": "all"}}], "return": "all.map(r, r.id)"}`}, 200, "[1,2,3,4,5]")
	}
	awaitFenced(t, feed)
	s.expect(n4, former, mailRequest{"POST", mailIdle + "/receive", "", `{"wait": "20s"}`}, 409, `"code":"fenced"`)

	// Open reads also end where the node has no copy, and a new epoch needs no majority of the catalog.
	feed = s.open(n4, successor, mailRequest{"GET", mailPath + "/changes", "", ""})
	s.reassign(survivor, "mail", "mailer")
	awaitFenced(t, feed)
	s.expect(n4, admin, mailRequest{"PUT", "/v1/tasks/lone", "", `{"group": "other", "run": ["true"], "role": "writer"}`}, 201, "")
	s.next("lone")
	survivor.crash()
	s.nodes[(at+2)%3].crash()
	s.reassign(n4, "other", "lone")
	s.expect(n4, s.next("lone"), mailRequest{"POST", "/v1/groups/other/transactions", "", `{"steps": []}`}, 200, "committed")
}

// awaitFenced reads a stream up to its refusal.
func awaitFenced(t *testing.T, rs *http.Response) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = rs.Body.Close() })
	for lines := bufio.NewScanner(rs.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), `"code":"fenced"`) {
			return
		}
	}
	t.Error("the stream of a former holder wasn't fenced")
}

// reassign gives a task to a node under a new epoch.
func (s *mailScene) reassign(to *member, group, task string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	if err := node.Assign(ctx, to.Node, group, task, to.Node, entry.ReasonNormal); err != nil {
		s.t.Fatal(err)
	}
}

func TestSlowATaskTokenFollowsItsDefinition(t *testing.T) {
	t.Parallel()
	s := newMailScene(t)
	n1, n4, admin := s.nodes[0], s.n4, s.n4.grant("", "admin", "admin")
	define := func(task, fields string, status int, part string) {
		t.Helper()
		s.expect(n4, admin, mailRequest{"PUT", "/v1/tasks/" + task, "", `{"group": "mail"` + fields + `}`}, status, part)
	}
	define("mailer", `, "run": ["true"], "role": "admin"`, 422, "only transactions are fenced")
	define("mailer", `, "run": ["true"], "role": "writer"`, 201, "")

	// Without authentication.
	former := s.next("mailer")
	inTime := s.expect(n4, former, mailTransaction(1), 200, "committed")
	s.reassign(n1, "mail", "mailer")
	holder := s.next("mailer")
	s.expect(n4, former, mailTransaction(2), 409, `"code":"fenced"`)
	s.expect(n4, holder, mailTransaction(1), 200, inTime)
	s.expect(n4, holder, mailPart(9, "other", ""), 403, "works only in the group mail")
	inAddress := func(group, token string) string {
		return "/v1/groups/" + group + "/files/a?access_token=" + url.QueryEscape(token)
	}
	n1.answers("", "GET", inAddress("mail", former), "", 409, `"code":"fenced"`)
	n1.answers("", "GET", inAddress("mail", holder), "", 404, "unknown_file")
	n1.answers("", "GET", inAddress("other", holder), "", 403, "works only in the group mail")

	// A namesake doesn't inherit tokens, even if it gets the epoch.
	n4.must("DELETE", "/v1/tasks/mailer", "")
	define("mailer", `, "run": ["true"], "role": "writer"`, 201, "")
	namesake := s.next("mailer")
	if text := s.expect(n4, holder, mailTransaction(2), 401, "its task was deleted"); strings.Contains(text, "token create") {
		t.Errorf("a former holder is told to get another token: %s", text)
	}
	n4.answers("", "GET", inAddress("mail", holder), "", 401, "its task was deleted")

	define("bare", `, "run": ["true"]`, 201, "")
	define("watched", "", 201, "")
	define("hooked", `, "webhook": "http://127.0.0.1:1/"`, 201, "")
	define("typo", `, "run": ["true"], "role": "sender"`, 201, "")
	answer := s.n4.enableAuthentication(admin)
	wantParts(t, answer, `"task":"bare"`, `"task":"hooked"`, "there is no role sender")
	if strings.Contains(answer, "mailer") || strings.Contains(answer, "watched") {
		t.Errorf("a task that keeps its access is named: %s", answer)
	}
	// The namesake may have begun in the deleted task's turn, which then ends.
	for range 3 {
		rs := s.open(n4, namesake, mailTransaction(2))
		if rs.Body.Close(); rs.StatusCode != http.StatusConflict {
			break
		}
		namesake = s.next("mailer")
	}
	s.expect(n4, namesake, mailTransaction(2), 200, "committed")
	n4.answers("", "GET", inAddress("mail", namesake), "", 401, "proxies log addresses")

	// A missing role keeps the command from starting until it exists. The token of the former role ends at once.
	define("mailer", `, "run": ["true"], "role": "sender"`, 200, "")
	s.expect(n4, namesake, mailTransaction(3), 401, "has another role")
	awaits(t, "the status names the role", func() bool {
		_, text := n4.as(admin, "GET", "/v1/tasks/mailer", "")
		return strings.Contains(text, "there is no role sender")
	})
	s.expect(n4, admin, mailRequest{"PUT", "/v1/roles/sender", "", `{"role": "sender", "group": "mail", "write": ["sent"]}`}, 201, "")
	sender := s.next("mailer")
	s.expect(n4, sender, mailTransaction(3), 200, "committed")
	s.expect(n4, sender, mailRequest{"POST", mailPath + "/topics/jobs", "", `{"value": 1}`}, 403, "task:mailer may not")
}
