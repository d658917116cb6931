package router

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/api"
)

// The normal form of a path is the same for these names. With one key, the second request would get
// the first one's outcome.
func TestOperationsOnNamesWithSlashesDiffer(t *testing.T) {
	seen := make(chan entry.Fingerprint, 1)
	route := Route{Name: "flag", Path: "/v1/groups/{group}/flags/{flag}", Where: Replica, Methods: []Method{
		{Verb: PUT, Needs: MayOperate, Body: MaxDocumentBytes, Traits: Keyed, Serve: func(rq *Request) *api.Problem {
			op, p := rq.NewOperation(nil)
			if p == nil {
				seen <- op.Fingerprint
			}
			return p
		}},
	}}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) { c.Routes = []Route{route} })
	names := map[entry.Fingerprint]string{}
	for _, name := range []string{"y", "x%2Fy", "x%2F%2Fy", "x%2F..%2Fy"} {
		if status, _, body := send(t, clientOf(t, ln), "PUT", "/v1/groups/bank/flags/"+name, "{}"); status != 200 {
			t.Fatalf("%s: %d %s", name, status, body)
		}
		fingerprint := <-seen
		if other, ok := names[fingerprint]; ok {
			t.Errorf("%s is taken for %s", name, other)
		}
		names[fingerprint] = name
	}
}
