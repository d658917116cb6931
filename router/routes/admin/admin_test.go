package admin

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/valyala/fasthttp/fasthttputil"
	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/txlog/testkit/wait"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		// fasthttp's date updater never stops, and its worker cleanup stops seconds after the
		// server.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}

// fakeCluster is a node that knows the group bank. Its other methods are beside their tests.
type fakeCluster struct {
	router.Cluster
	router.Callers
	caughtUp atomic.Bool
}

// unused has the parts of a node that these routes never reach.
type unused struct {
	router.Forwarder
	router.Relays
	readers
	router.AuditLog
	router.Across
	router.Covers
}

func (*fakeCluster) Lookup(name string) (router.Group, bool) { return nil, name == "bank" }
func (*fakeCluster) Directory() *callers.Directory           { return callers.NewDirectory(false, nil, nil) }

func (c *fakeCluster) CatchUp(context.Context) error {
	c.caughtUp.Store(true)
	return nil
}

// fakeGroups only deletes groups.
type fakeGroups struct{ unfaked }

// An embedded interface can't have the name of one of its methods.
type (
	unfaked = Groups
	readers = router.Readers
)

func (fakeGroups) DeleteGroup(_ context.Context, group string, _ bool, _ api.LossConsent) (api.Removal, error) {
	return api.Removal{Group: group, Status: "removed"}, nil
}

// page is the origin of the tests' requests.
const page = "https://app.example"

// startServer serves the routes in memory until the test ends, and returns a client.
func startServer(t *testing.T) *http.Client {
	cluster, cfg := &fakeCluster{}, router.Defaults()
	cfg.Cluster, cfg.Routes = cluster, Routes(Services{Groups: fakeGroups{}, Partitions: cluster, Nodes: cluster, Sites: fakeSites{}, Tokens: cluster})
	cfg.Callers, cfg.Readers = cluster, unused{}
	cfg.Forwarder, cfg.Relays, cfg.Audit, cfg.Across, cfg.Covers = unused{}, unused{}, unused{}, unused{}, unused{}
	cfg.Origins = []string{page}
	s, err := router.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ln, served := fasthttputil.NewInmemoryListener(), make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return ln.Dial() }}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
		defer cancel()
		if err := errors.Join(s.Shutdown(ctx), <-served); err != nil {
			t.Error(err)
		}
	})
	return &http.Client{Transport: transport, Timeout: wait.Patience}
}

func send(t *testing.T, c *http.Client, method, path, body string) (int, http.Header, string) {
	t.Helper()
	req, err := http.NewRequest(method, "http://lockstep"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Origin", page)
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	readable := ", Cache-Control, Content-Length, Content-Type, Server, Vary, " + resp.Header.Get("Access-Control-Expose-Headers") + ","
	for name := range resp.Header {
		if !strings.HasPrefix(name, "Access-Control-") && !strings.Contains(readable, ", "+name+",") {
			t.Errorf("the header %s is hidden from pages of other origins", name)
		}
	}
	return resp.StatusCode, resp.Header, string(text)
}

// exchange is a request, with the status and a part of the answer that it must get.
type exchange struct {
	request, body string
	status        int
	answer        string
}

func checkExchanges(t *testing.T, exchanges []exchange) {
	t.Helper()
	client := startServer(t)
	for _, c := range exchanges {
		method, path, _ := strings.Cut(c.request, " ")
		status, header, body := send(t, client, method, path, c.body)
		if status != c.status || !strings.Contains(body, c.answer) {
			t.Errorf("%s %s: %d %s", c.request, c.body, status, body)
		}
		if (status == 201 || status == 202) && header.Get("Location") == "" {
			t.Errorf("%s: no Location", c.request)
		}
	}
}
