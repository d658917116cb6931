package router

import (
	"net/http"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// browse sends a request to host as a browser would.
func browse(t *testing.T, c *http.Client, method, path, host string, header ...string) (int, http.Header, string) {
	t.Helper()
	rs, text := sendTo(t, c, method, "http://"+host+path, strings.NewReader(transferOfOne), header...)
	return rs.StatusCode, rs.Header, text
}

// Cross-origin transactions are refused. The node's own pages are allowed at every address that
// certainly belongs to it.
func TestPagesOfOtherOrigins(t *testing.T) {
	secret, id, hash := callers.NewSecret()
	known := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "root", Hash: hash, Grants: []callers.Grant{{Role: "admin", Group: "*"}}}}, nil)
	for _, one := range []struct {
		what    string
		host    string // as the browser, or a proxy, names the node
		headers string // "Name value" with | between them
		known   bool   // authentication is on
		status  int
	}{
		{"a program", "evil.example", "", false, 200},
		{"another port of this machine", "127.0.0.1:7400", "Origin http://127.0.0.1:9999|Sec-Fetch-Site same-site", false, 403},
		{"the same from an old browser", "127.0.0.1:7400", "Origin http://127.0.0.1:9999", false, 403},
		{"a page without an origin", "127.0.0.1:7400", "Origin null|Sec-Fetch-Site cross-site", false, 403},
		{"a page with a token", "127.0.0.1:7400", "Origin https://evil.example|Sec-Fetch-Site cross-site", true, 403},
		{"DNS rebinding", "evil.example:7400", "Origin http://evil.example:7400", false, 403},
		{"the same by a proxy with TLS", "evil.example", "Origin https://evil.example|Sec-Fetch-Site same-origin", false, 403},
		{"the console by address", "10.0.0.1:7400", "Origin http://10.0.0.1:7400", false, 200},
		{"the console by IPv6 address", "[::1]:7400", "Origin http://[::1]:7400|Sec-Fetch-Site same-origin", false, 200},
		{"the console at port 80", "10.0.0.1:80", "Origin http://10.0.0.1", false, 200},
		{"the console on localhost", "localhost:7400", "Origin http://localhost:7400|Sec-Fetch-Site same-origin", false, 200},
		{"the console by the node's name", "N1.example.org:7400", "Origin http://n1.example.org:7400", false, 200},
		{"the console by another name, with a token", "db.example.org:7400", "Origin http://db.example.org:7400", true, 200},
		{"the console behind a proxy", "db.example.org", "Origin https://db.example.org|Sec-Fetch-Site same-origin", true, 200},
		{"the console behind a proxy that rewrites Host", "10.0.0.1:7400", "Origin https://db.example.org|Sec-Fetch-Site same-origin", true, 200},
		{"the same from an old browser", "10.0.0.1:7400", "Origin https://db.example.org|X-Forwarded-Host db.example.org", true, 200},
		{"a page that is listed", "db.example.org", "Origin https://app.example.org|Sec-Fetch-Site cross-site", false, 200},
	} {
		bank := newBank(t)
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) {
			c.Origins, c.Names = []string{"HTTPS://App.example.org:443"}, []string{"n1.example.org"}
			if one.known {
				c.Callers = fakeCallers{directory: known}
			}
		})
		var headers []string
		for _, h := range strings.FieldsFunc(one.headers, func(r rune) bool { return r == '|' }) {
			name, value, _ := strings.Cut(h, " ")
			headers = append(headers, name, value)
		}
		if one.known {
			headers = append(headers, "Authorization", "Bearer "+secret)
		}
		status, head, body := browse(t, clientOf(t, ln), "POST", transactionsPath, one.host, headers...)
		bank.mu.Lock()
		done := bank.submitted > 0
		bank.mu.Unlock()
		if status != one.status || done != (status == 200) {
			t.Errorf("%s: %d %s; done: %t", one.what, status, body, done)
		}
		if status == 403 && !strings.Contains(body, "cors_origins") {
			t.Errorf("%s: the refusal does not name the fix: %s", one.what, body)
		}
		if seen := head.Get("Access-Control-Allow-Origin"); (seen != "") != strings.Contains(one.headers, "app.example.org") {
			t.Errorf("%s: the answer is shown to %q", one.what, seen)
		}
	}
}

// A listed origin may send every request and read every response, including refusals. Responses
// vary by origin.
func TestListedOriginsSeeEverything(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) {
		c.Origins = []string{"http://localhost:3000"}
		c.Callers = fakeCallers{directory: callers.NewDirectory(true, nil, nil)}
	})
	c := clientOf(t, ln)
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"} {
		status, head, body := browse(t, c, "OPTIONS", "/v1/groups/bank/schema?timeout=never", "127.0.0.1", "Origin", "http://localhost:3000",
			"Access-Control-Request-Method", method, "Access-Control-Request-Headers", "authorization,if-match")
		if status != 204 || !strings.Contains(head.Get("Access-Control-Allow-Methods"), method) || head.Get("Access-Control-Allow-Headers") != "authorization,if-match" || body != "" {
			t.Errorf("preflight for %s: %d %v %s", method, status, head, body)
		}
	}
	if status, head, _ := browse(t, c, "OPTIONS", "/v1/groups", "127.0.0.1", "Origin", "http://localhost:3001", "Access-Control-Request-Method", "POST"); status != 403 || head.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("a page that is not listed may send: %d %v", status, head)
	}
	for path, want := range map[string]int{"/v1/groups": 401, "/v1/none": 404, "/v1/groups?timeout=never": 400, "/healthz": 200, "/console/": 200} {
		status, head, _ := browse(t, c, "GET", path, "127.0.0.1", "Origin", "http://localhost:3000", "Sec-Fetch-Site", "same-site")
		if status != want || head.Get("Access-Control-Allow-Origin") != "http://localhost:3000" || head.Get("Access-Control-Allow-Credentials") != "true" || head.Get("Vary") != "Origin" {
			t.Errorf("%s: %d %v", path, status, head)
		}
		if status, head, _ = browse(t, c, "GET", path, "127.0.0.1"); status != want || head.Get("Vary") != "Origin" || head.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s without an origin: %d %v", path, status, head)
		}
	}
	_, ln = startServer(t, &fakeCluster{}, func(c *Config) { c.Origins = []string{"*"} })
	if status, head, _ := browse(t, clientOf(t, ln), "GET", "/v1/groups", "127.0.0.1", "Origin", "null"); status != 200 || head.Get("Access-Control-Allow-Origin") != "*" || head.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("for all pages: %d %v", status, head)
	}
	for _, text := range []string{"", "app.example.org", "https://app.example.org/", "null", "https://*.example.org", "https://u@x"} {
		if got, err := api.ParseOrigin(text); err == nil {
			t.Errorf("%q was parsed as the origin %q", text, got)
		}
	}
}

// unexposed lists the headers that pages don't need to read.
const unexposed = " Connection Content-Length Content-Security-Policy Content-Type Cache-Control Referrer-Policy Server Traceparent Vary X-Accel-Buffering X-Content-Type-Options "

// checkExposed checks that listed origins can read a response's headers.
func checkExposed(t testing.TB, head http.Header) {
	t.Helper()
	for name := range head {
		if !strings.Contains(unexposed, " "+name+" ") && !strings.HasPrefix(name, "Access-Control-") && !strings.Contains(", "+exposed+",", ", "+name+",") {
			t.Errorf("the header %s is hidden from pages of other origins: add it to exposed", name)
		}
	}
}

// A page that has pointed its own name at 127.0.0.1 sends no Origin when it reads.
func TestAnOpenNodeOnLoopbackAnswersOnlyToItsNames(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{}, func(c *Config) {
		c.Loopback, c.Origins, c.Names = true, []string{"https://app.example.org"}, []string{"n1.example.org"}
	})
	c := clientOf(t, ln)
	for host, want := range map[string]int{
		"127.0.0.1:7400": 200, "[::1]:7400": 200, "LocalHost:7400": 200, "n1.example.org": 200, "app.example.org:8443": 200,
		"foreign.example:7400": 403, "localhost.foreign.example": 403, "127.0.0.1.foreign.example:7400": 403,
	} {
		status, _, body := browse(t, c, "GET", "/v1/groups", host)
		if status != want || want == 403 && !strings.Contains(body, "cors_origins") {
			t.Errorf("%s: got %d %s, want %d", host, status, body, want)
		}
	}
	if status, _, body := browse(t, c, "GET", "/healthz", "foreign.example"); status != 200 {
		t.Errorf("a health check gets %d %s", status, body)
	}
}
