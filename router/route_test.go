package router

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"
	"go.opentelemetry.io/otel/trace/noop"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// silentForwarder loses every answer.
type silentForwarder struct{}

func (silentForwarder) Forward(context.Context, string, func() ([]byte, error)) ([]byte, bool, error) {
	return nil, false, errors.New("connection reset")
}

// TestRoutes shows what the checks do with each path. "routes" describes every method of the table, so
// a new route changes the transcript. "paths" shows where unusual paths lead.
func TestRoutes(t *testing.T) {
	s, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t), "elsewhere": nil}}, func(c *Config) {
		c.Forwarder = silentForwarder{}
	})
	datadriven.RunTest(t, "testdata/routes", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		if d.Cmd == "routes" {
			for _, r := range slices.SortedFunc(slices.Values(s.routes.all), func(a, b *servedRoute) int { return strings.Compare(a.Path, b.Path) }) {
				describeRoute(t, &out, s, ln, r)
			}
			return out.String()
		}
		for _, path := range strings.Fields(d.Input) {
			rq := requestFor(s, "TRACE", path)
			name := rq.route.Name
			status, _, body := probe(t, ln, "TRACE", path, 0)
			if status == http.StatusMethodNotAllowed {
				name += fmt.Sprintf(" %q %q", rq.Arg, rq.SubArg)
			}
			fmt.Fprintln(&out, strings.TrimSpace(fmt.Sprint(path, " => ", status, " ", name, " ", field(`"group":("[^"]*")`, body))))
		}
		return out.String()
	})
}

// describeRoute writes a line for a route and one for each of its methods.
func describeRoute(t *testing.T, out io.Writer, s *Server, ln *fasthttputil.InmemoryListener, r *servedRoute) {
	path := regexp.MustCompile(`\{.*?\}|\*`).ReplaceAllString(strings.Replace(r.Path, groupParam, "bank", 1), "x")
	if requestFor(s, "TRACE", path).route != r {
		t.Fatalf("%s doesn't lead to the route %q: choose parameters that it takes", path, r.Name)
	}
	_, header, _ := probe(t, ln, "TRACE", path, 0)
	fmt.Fprintf(out, "%s %s: %s\n", r.Name, strings.Join(append([]string{r.Path}, r.Also...), " "), header.Get("Allow"))
	for verb := range strings.SplitSeq(strings.Replace(header.Get("Allow"), ", HEAD", "", 1), ", ") {
		fmt.Fprintln(out, " ", verb, strings.Join(append(checksOf(s, verb, path), servingOf(t, ln, verb, path)...), " "))
	}
}

func requestFor(s *Server, verb, uri string, headers ...string) *Request {
	ctx := postOf(uri, "")
	ctx.Request.Header.SetMethod(verb)
	for _, name := range headers {
		ctx.Request.Header.Set(name, `"1"`)
	}
	rq := s.newRequest(ctx, time.Now())
	rq.locate()
	return rq
}

// checksOf lists a method's right, traits and parameters.
func checksOf(s *Server, verb, path string) (words []string) {
	add := func(word string, is bool) {
		if is {
			words = append(words, word)
		}
	}
	with := func(headers ...string) *Request { return requestFor(s, verb, path, headers...) }
	rq := with()
	method := rq.method.Verb
	if need := rq.method.Needs; need >= MayView {
		add(need.right().String(), true)
	} else {
		add(map[Need]string{Public: "public", Guest: "guest", AnyCaller: "caller"}[need], true)
	}
	audits := func(on bool) bool {
		return (&Server{cfg: Config{Audit: stuckAudit{}, Callers: fakeCallers{directory: callers.NewDirectory(on, nil, nil)}}}).audited(rq)
	}
	add("audited", audits(true) && !audits(false))
	add("always-audited", audits(false))
	(&Server{cfg: Config{Tracer: noop.Tracer{}}, routes: s.routes}).trace(rq)
	add("untraced", rq.traced == nil)
	add("compressed", rq.has(Compress))
	add("fresh", rq.has(Fresh))
	add("query", rq.has(longRead))
	add("only-reads", rq.has(OnlyReads))
	add("any-reader", rq.has(anyReader))
	add("keyed", rq.has(Keyed))
	add("id-in-body", rq.has(idInBody))
	add("own-conditions", rq.has(ownConditions))
	add("drains", rq.has(drains))
	add("guards-schema", rq.has(guardsSchema))
	add("if-match", !method.reads() && with(fasthttp.HeaderIfMatch).conditions() == nil)
	add("takes-key", method == POST && with("Idempotency-Key").conditions() == nil)
	add("strangers", rq.mayBeRetry())
	add("strangers-with-key", !rq.mayBeRetry() && with("Idempotency-Key").mayBeRetry())
	add("token-in-url", credentialsOf(requestFor(s, verb, path+"?access_token=x")).inAddress != "")
	add("embeddable", method == GET && (&Server{origins: origins{all: true, listed: map[string]bool{"*": true}}}).mayEmbed(rq))
	rq.Caller = &callers.Token{}
	rq.Caller.Session.ExpiresMillis = 1
	add("no-session", rq.checkSession() != nil)
	if p := requestFor(s, verb, path+"?zzzzzzzz").parameters(); p == nil {
		add("?*", true)
	} else {
		names := strings.NewReplacer(", ", "&", " and ", "&").Replace(field(`which takes (.*) and timeout`, p.Detail))
		add("?"+names, names != "")
	}
	return words
}

// servingOf finds out by requests where a method is served, and how large its body may be.
func servingOf(t *testing.T, ln *fasthttputil.InmemoryListener, verb, path string) (words []string) {
	if strings.HasSuffix(strings.TrimSuffix(path, "/no-history"), "/bank/restore") {
		return nil // it would wait for the whole body
	}
	if _, _, body := probe(t, ln, verb, path, 1<<40); strings.Contains(body, "too_large") {
		words = append(words, "body="+field(`limit (?:of|is) (\d+(?: GiB)?)`, body))
	}
	if !strings.Contains(path, "/bank") {
		return words
	}
	if _, _, body := probe(t, ln, verb, strings.Replace(path, "bank", "none", 1), 0); strings.Contains(body, "unknown_group") {
		words = append(words, "group")
	}
	switch _, _, body := probe(t, ln, verb, strings.Replace(path, "bank", "elsewhere", 1)+"?timeout=0.2", 0); {
	case strings.Contains(body, "no_primary"):
		words = append(words, "forwarded")
	case strings.Contains(body, "outcome_unknown") && strings.Contains(body, `"id"`):
		words = append(words, "forwarded-write-with-id")
	case strings.Contains(body, "outcome_unknown"):
		words = append(words, "forwarded-write")
	}
	return words
}

// probe sends a path as it is. If length isn't 0, it sends the start of a body that long.
func probe(t *testing.T, ln *fasthttputil.InmemoryListener, verb, path string, length int) (int, http.Header, string) {
	conn := dial(t, ln)
	defer conn.Close()
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%*s", verb, path, length, min(length, prefetchedBytes), "")
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(verb, path, err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, resp.Header, string(body)
}

// field returns what the pattern's first group matches in text.
func field(pattern, text string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

func TestNewRefusesWrongRoutes(t *testing.T) {
	serve := func(*Request) *api.Problem { return nil }
	get := []Method{{Verb: GET, Needs: MayView, Serve: serve}}
	for says, r := range map[string]Route{
		"say in Needs":              {Name: "new", Path: "/new", Methods: []Method{{Verb: POST, Serve: serve}}},
		"give POST a handler":       {Name: "new", Path: "/new", Methods: []Method{{Verb: POST, Needs: MayView}}},
		"give it a method":          {Name: "new", Path: "/new"},
		"one verb of its own":       {Name: "new", Path: "/new", Methods: append(get, get...)},
		"a name of its own":         {Name: "schema", Path: "/new", Methods: get},
		`"schema" has the same`:     {Name: "new", Path: "/v1/groups/{group}/schema", Methods: get},
		"{table} clashes":           {Name: "new", Path: "/v1/groups/{group}/schema/{table}", Methods: get},
		"all clashes":               {Name: "new", Path: "/v1/groups/all", Methods: get},
		"{name} clashes":            {Name: "new", Path: "/v1/groups/{name}/new", Methods: get},
		"begins with a slash":       {Name: "new", Path: "new", Methods: get},
		"two parameters":            {Name: "new", Path: "/new/{a}/{b}/{c}", Methods: get},
		"only ends with a rest":     {Name: "new", Path: "/new/{a...}/b", Methods: get},
		"needs {group} in its path": {Name: "new", Path: "/new", Where: Replica, Methods: get},
	} {
		cfg := configOf(&fakeCluster{})
		cfg.Routes = []Route{r}
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want an error with %q", r.Path, err, says)
		}
	}
}

// allRoutes returns the table of a node.
func allRoutes(t testing.TB) *routeTable {
	s, err := New(configOf(&fakeCluster{}))
	if err != nil {
		t.Fatal(err)
	}
	return s.routes
}
