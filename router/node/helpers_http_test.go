package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

const (
	ndjson = "application/x-ndjson"

	// These headers announce a body of one JSON document, or of one on each line.
	jsonBody  = "Content-Type: application/json"
	linesBody = "Content-Type: " + ndjson
)

// roundTrip sends a request. Headers have the form "Name: value", and empty strings are left out.
func roundTrip(ctx context.Context, c *http.Client, method, url string, body io.Reader, headers ...string) (*http.Response, error) {
	rq, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	consentToHarm(rq)
	for _, h := range headers {
		if name, value, _ := strings.Cut(h, ": "); name == "Transfer-Encoding" {
			rq.ContentLength, rq.TransferEncoding = -1, []string{value}
		} else if name != "" {
			rq.Header.Set(name, value)
		}
	}
	return c.Do(rq)
}

// consentToHarm allows a schema change to drop and break, because most tests change a schema only to set their scene.
// A request that has one of the two parameters stays as it is.
func consentToHarm(rq *http.Request) {
	query := rq.URL.Query()
	isFile := strings.Contains(rq.URL.Path, "/files/") // its path may end like that of a schema
	if isFile || query.Has("drops") || query.Has("breaks") {
		return
	}
	_, inGroup, _ := strings.Cut(strings.TrimPrefix(rq.URL.Path, "/v1/groups/"), "/")
	switch rq.Method + " " + inGroup {
	case "PUT schema":
		query.Set("drops", "allow")
	case "POST schema/restore":
	default:
		return
	}
	query.Set("breaks", "allow")
	rq.URL.RawQuery = query.Encode()
}

// readWhole takes the results of roundTrip, and reads and closes the body.
func readWhole(rs *http.Response, failed error) (status int, text string, err error) {
	if failed != nil {
		return 0, "", failed
	}
	defer rs.Body.Close()
	body, err := io.ReadAll(rs.Body)
	return rs.StatusCode, string(body), err
}

// optional returns a header, or none if its value is empty.
func optional(start, value string) string {
	if value == "" {
		return ""
	}
	return start + value
}

func bearer(token string) string { return optional("Authorization: Bearer ", token) }

func decode(t testing.TB, text string, document any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), document); err != nil {
		t.Fatalf("%v in %.2000q", err, text)
	}
}

// reply is a whole answer.
type reply struct {
	t       *testing.T
	request string // for the messages of failed checks
	status  int
	header  http.Header
	body    string
}

func readReply(t *testing.T, request string, rs *http.Response) reply {
	t.Helper()
	status, text, err := readWhole(rs, nil)
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	return reply{t, request, status, rs.Header, text}
}

// is checks the status and parts of the body.
func (a reply) is(status int, parts ...string) reply {
	a.t.Helper()
	ok := a.status == status
	for _, part := range parts {
		ok = ok && strings.Contains(a.body, part)
	}
	if !ok {
		a.t.Errorf("%s: got %d %.2000q, want %d with %q", a.request, a.status, a.body, status, parts)
	}
	return a
}

// has checks the status and the whole body.
func (a reply) has(status int, body string) reply {
	a.t.Helper()
	if a.status != status || a.body != body {
		a.t.Errorf("%s: got %d and %d bytes %.200q, want %d and %d bytes %.200q", a.request, a.status, len(a.body), a.body, status, len(body), body)
	}
	return a
}

// with checks headers.
func (a reply) with(headers ...string) {
	a.t.Helper()
	for _, h := range headers {
		if name, want, _ := strings.Cut(h, ": "); a.header.Get(name) != want {
			a.t.Errorf("%s: %s is %q, want %q", a.request, name, a.header.Get(name), want)
		}
	}
}

func (a reply) into(document any) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.body), document); err != nil {
		a.t.Fatalf("%s: %v in %.200q", a.request, err, a.body)
	}
}

func (m *member) url(path string) string { return "http://" + m.cfg.HTTP + path }

func (m *member) describe(method, path, body string) string {
	return fmt.Sprintf("%s %s %.200s at %s", method, path, body, m.cfg.Name)
}

// open sends a request whose answer is a stream. It ends with the test.
func (m *member) open(method, path string, body io.Reader, headers ...string) *http.Response {
	m.t.Helper()
	rs, err := roundTrip(m.t.Context(), http.DefaultClient, method, m.url(path), body, headers...)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = rs.Body.Close() })
	return rs
}

// send sends a request once. Cleanups call it too, so it doesn't use the test's context.
func (m *member) send(method, path, body string, headers ...string) reply {
	m.t.Helper()
	rs, err := roundTrip(context.Background(), http.DefaultClient, method, m.url(path), strings.NewReader(body), headers...)
	if err != nil {
		m.t.Fatal(err)
	}
	a := readReply(m.t, m.describe(method, path, body), rs)
	m.answered(method, path, a.status, a.body)
	return a
}

// ask sends a request with a content type.
func (m *member) ask(method, path, kind string, body []byte) (int, http.Header, string) {
	m.t.Helper()
	a := m.send(method, path, string(body), "Content-Type: "+kind)
	return a.status, a.header, a.body
}

// must sends a request that has to succeed.
func (m *member) must(method, path, body string) string {
	m.t.Helper()
	kind := "application/json"
	if strings.Contains(path, "schema") {
		kind = "application/yaml"
	}
	var status int
	// A busy machine may cause an election at any time. A request that meets one and had no effect is repeated, as clients do.
	// So is a change that asks for it: a connection may outlive a simulated crash, and get that answer at once.
	// And so is a handover that was too slow.
	text := wait.Until(m.t, "a majority answers "+path, func() (text string, answered bool) {
		status, _, text = m.ask(method, path, kind, []byte(body))
		if status == http.StatusGatewayTimeout && strings.Contains(text, "repeat the request to wait for it") || strings.Contains(text, "did not take over in time") {
			return text, false
		}
		metElection := status == http.StatusServiceUnavailable && strings.Contains(text, `"code":"no_quorum"`)
		hadNoEffect := method == "GET" || strings.Contains(text, `"outcome":"not_applied"`)
		return text, !metElection || !hadNoEffect
	})
	if status/100 != 2 {
		m.t.Fatalf("%s %s at %s: %d %s", method, path, m.cfg.Name, status, text)
	}
	return text
}

// as sends a request with a token. It may be called from any goroutine.
func (m *member) as(token, method, path, body string) (int, string) {
	m.t.Helper()
	rs, err := roundTrip(context.Background(), http.DefaultClient, method, m.url(path), strings.NewReader(body), bearer(token))
	status, text, err := readWhole(rs, err)
	if err != nil {
		m.t.Error(err)
	}
	m.answered(method, path, status, text)
	return status, text
}

// postKeyed sends a request with an idempotency key.
func (m *member) postKeyed(key, path, body string) string {
	m.t.Helper()
	return m.send("POST", path, body, "Idempotency-Key: "+key).body
}

// asWith sends a POST with a token and one more header.
func (m *member) asWith(token, path, header, body string) string {
	m.t.Helper()
	return m.send("POST", path, body, header, bearer(token)).body
}

// answers is like as, and checks the status and parts of the answer.
func (m *member) answers(token, method, path, body string, status int, parts ...string) string {
	m.t.Helper()
	a := reply{t: m.t, request: m.describe(method, path, body)}
	a.status, a.body = m.as(token, method, path, body)
	return a.is(status, parts...).body
}

// expecter returns a function that sends a request with a token and checks the answer.
func (m *member) expecter(token string) func(method, path, body string, status int, texts ...string) {
	return func(method, path, body string, status int, texts ...string) {
		m.t.Helper()
		m.answers(token, method, path, body, status, texts...)
	}
}

// wantAnswers sends requests as a caller. Each has a method, a path, a body and a part of the answer.
func (m *member) wantAnswers(token string, requests [][4]string) {
	m.t.Helper()
	for _, c := range requests {
		if _, text := m.as(token, c[0], c[1], c[2]); !strings.Contains(text, c[3]) {
			m.t.Errorf("%v: %s", c, text)
		}
	}
}

// refuses sends a request that must fail, and checks its code and detail.
func (m *member) refuses(method, path, body string, status int, code, detail string) {
	m.t.Helper()
	m.send(method, path, body, jsonBody).is(status, `"code":"`+code+`"`, detail)
}

// denies sends a request that must fail with a message that contains the text.
func (m *member) denies(method, path, body, want string) {
	m.t.Helper()
	if status, _, text := m.ask(method, path, "application/json", []byte(body)); status/100 == 2 || !strings.Contains(text, want) {
		m.t.Errorf("%s %s at %s: %d %s, want a refusal with %q", method, path, m.cfg.Name, status, text, want)
	}
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s is missing in %.600s", part, text)
		}
	}
}
