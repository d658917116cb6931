package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
)

func TestWriteBackDeletesNothingThatCameAfterItsPlan(t *testing.T) {
	t.Parallel()
	r := newTenantRig(t, addresses(startOneNode(t)), "planned")
	r.fork()
	files := r.cl.Files("planned")
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(r.server, "http://")})
	var runs atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		// The plan and the real run each begin with a look at the source's folder.
		query := rq.URL.Query()
		begins := strings.HasPrefix(rq.URL.Path, "/v1/groups/planned-old/") && query.Get("prefix") == "zero/" && query.Get("limit") == "1"
		if begins && runs.Add(1) == 2 {
			r.put("teams", 1, 0, "null")
			if _, err := files.Put(t.Context(), "zero/new", strings.NewReader("new"), client.PutFileOptions{}); err != nil {
				t.Error(err)
			}
		}
		node.ServeHTTP(w, rq)
	}))
	defer front.Close()

	out := must(t, "group", "write-back", "planned-old", "--to", "planned", "--where", "row.tenant == 0", "--files", "zero", "--delete-extra", "--server", front.URL)
	if strings.Count(out, "after this command began") != 2 {
		t.Errorf("the row and the file aren't reported as kept:\n%s", out)
	}
	if got, _ := r.rows("planned", 0, "id"); !strings.Contains(got, "teams [[1]]") {
		t.Errorf("the tenant has\n%s", got)
	}
	if _, err := files.Stat(t.Context(), "zero/new"); err != nil {
		t.Error(err)
	}
}
