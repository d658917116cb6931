package subject

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		// fasthttp's date updater never stops, and its worker cleanup stops seconds after the
		// server.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}

// restarted is a node whose catalog has the cluster's format only after it has caught up.
type restarted struct {
	router.Cluster
	router.Callers
	format atomic.Uint32
}

func (n *restarted) CatchUp(context.Context) error { n.format.Store(8); return nil }
func (n *restarted) Directory() *callers.Directory { return new(callers.Directory) }
func (n *restarted) catalog() *catalog.Catalog {
	return &catalog.Catalog{Version: 1, Format: n.format.Load()}
}

type readers = router.Readers // its method has the same name

func TestANodeCatchesUpBeforeItRefusesARouteForItsFormat(t *testing.T) {
	n := new(restarted)
	ring := func(rq *router.Request) *api.Problem { return rq.Reply("rung", nil) }
	bells := List{{Name: "bells", Since: 8, Routes: []router.Route{{Name: "bell", Path: "/v1/bell", Methods: []router.Method{{Verb: router.GET, Needs: router.Public, Serve: ring}}}}}}
	s, err := router.New(router.Config{
		Cluster: n, Callers: n, Routes: bells.Routes(n.catalog), Forwarder: struct{ router.Forwarder }{}, Relays: struct{ router.Relays }{},
		Readers: struct{ readers }{}, Audit: struct{ router.AuditLog }{}, Across: struct{ router.Across }{}, Covers: struct{ router.Covers }{},
	})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(ln)
	defer s.Shutdown(context.Background())
	defer http.DefaultClient.CloseIdleConnections()
	answer, err := http.Get("http://" + ln.Addr().String() + "/v1/bell")
	if err != nil {
		t.Fatal(err)
	}
	if answer.Body.Close(); answer.StatusCode != http.StatusOK {
		t.Errorf("it answers %s", answer.Status)
	}
}
