package main

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
)

func TestTwoFirstPutsOfAConsumerKeepTheSettingsOfBoth(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, "topics: {jobs: {value: int}}")))
	const path = "/v1/groups/bank/topics/jobs/consumers/c"
	colleague := sync.OnceFunc(func() { request(t, "PUT", server+path, `{"attempts": 3}`) })
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(server, "http://")})
	overtaken := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			colleague()
		}
		node.ServeHTTP(w, r)
	})
	wantOutcome(t, []string{"--server", overtaken.URL}, 0, "", "consumer", "put", "bank", "jobs", "c", "--lease", "5s")
	_, settings := request(t, "GET", server+path, "")
	wantParts(t, settings, `"attempts":3`, `"lease":"5s"`)
}
