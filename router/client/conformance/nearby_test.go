//go:build clients

package conformance

import (
	"net/http"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// lastHost remembers where the last request went.
type lastHost struct {
	http.Transport
	host atomic.Value
}

func (l *lastHost) RoundTrip(r *http.Request) (*http.Response, error) {
	l.host.Store(r.URL.Host)
	return l.Transport.RoundTrip(r)
}

// testdata/nearby.json holds the three clients to the same rules. This checks the rules against real nodes.
func TestNearbyReadsFindTheCopyAndOutliveIt(t *testing.T) {
	c := startCluster(t, clusterOptions{Nodes: 3})
	c.lockstep(t, "group", "create", "pair", "--nodes", "n1,n3")
	c.lockstep(t, "schema", "apply", "pair", schemaFile(t, countingSchema))
	c.requireTokens(t)
	var last lastHost
	cl, err := client.New(client.Config{Servers: c.urls(), Nearby: c.urls()[1:], Token: c.createToken(t, "app", "writer@pair"), Transport: &last})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	o, err := cl.Transact(t.Context(), "pair", []byte(`{"procedure": "record", "params": {"key": "a"}}`), "")
	if err != nil {
		t.Fatal(err)
	}
	read := func(options client.ReadOptions) any {
		t.Helper()
		if _, at, err := cl.Row(t.Context(), "pair", "counts", []string{"a"}, options); err != nil || at < o.Revision {
			t.Fatalf("read at revision %d after a write at %d: %v", at, o.Revision, err)
		}
		return last.host.Load()
	}
	session := client.ReadOptions{Consistency: "session", MinRevision: o.Revision}
	wait.Until(t, "a read at n3, because n2 has no copy", func() (any, bool) {
		host := read(session)
		return host, host == c.Nodes[2].HTTP
	})
	c.lockstep(t, "query", "pair", `{"steps": [{"scan": {"table": "counts", "as": "all"}}], "return": "all"}`, "--nearby", c.Nodes[2].HTTP)
	c.kill(t, 2)
	c.kill(t, 1)
	if host := read(session); host != c.Nodes[0].HTTP {
		t.Errorf("%s answered, want n1", host)
	}
}
