//go:build clients

package conformance

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/testdata/bank"
)

const clientsPage = "../../docs/clients.md"

// fromPage returns what the group of a pattern matches in a page.
func fromPage(t *testing.T, page, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(textOfFile(t, page))
	if found == nil {
		t.Fatalf("%s has nothing that matches %s", page, pattern)
	}
	return found[1]
}

// The page's application prints the same in all languages, even if an answer is lost.
func TestTheApplicationInTheDocs(t *testing.T) {
	c := startCluster(t, clusterOptions{})
	for _, test := range []struct {
		lang, file string
		check      func(*typedProject) (command []string)
	}{
		{"ts", "app.ts", func(p *typedProject) []string { p.tsc("app.ts"); return []string{"node", "app.ts"} }},
		{"python", "app.py", func(p *typedProject) []string { p.mypy("app.py"); return []string{"python3", "app.py"} }},
		{"go", "main.go", func(p *typedProject) []string { return []string{"go", "run", "."} }},
	} {
		t.Run(test.lang, func(t *testing.T) {
			t.Parallel()
			c.createGroup(t, test.lang, bank.Schema)
			p := newTypedProject(t, c, "hello")
			arguments := fromPage(t, clientsPage, `(?m)^lockstep (schema types bank --lang `+test.lang+` .*)$`)
			p.run(append([]string{lockstepBin(t)}, strings.Fields(arguments)...)...)
			p.write(test.file, fromPage(t, clientsPage, "(?s)```"+test.lang+"\n(.*?)```"))
			command := test.check(p)

			proxy, lost := loseOneAnswer(t, c, test.lang)
			p.env = append(p.env, "LOCKSTEP_SERVER="+proxy)
			want := fromPage(t, clientsPage, "(?s)```text\n(.*?)```")
			for _, run := range []string{"first", "second"} {
				if got := p.run(command...); got != want {
					t.Errorf("the %s run printed\n%swant\n%s", run, got, want)
				}
			}
			if !lost.Load() {
				t.Error("no answer was lost")
			}
		})
	}
}

// loseOneAnswer starts a proxy that replaces the answer to the first transfer with an error page.
// The clients don't repeat after that, so the application gets an unknown outcome. The proxy also
// replaces bank with the group, so that the languages can share a cluster.
func loseOneAnswer(t *testing.T, c *cluster, group string) (address string, lost *atomic.Bool) {
	lost = &atomic.Bool{}
	var transactions atomic.Int64
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Nodes[0].HTTP})
	transport := &http.Transport{}
	proxy.Transport = transport
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = strings.Replace(r.URL.Path, "/groups/bank/", "/groups/"+group+"/", 1)
		const opened = 2 // the accounts come first
		if !strings.HasSuffix(r.URL.Path, "/transactions") || transactions.Add(1) != opened+1 {
			proxy.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		proxy.ServeHTTP(answer, r)
		lost.Store(answer.Code == http.StatusOK)
		http.Error(w, "the answer was lost", http.StatusInternalServerError)
	}))
	t.Cleanup(func() {
		server.Close()
		transport.CloseIdleConnections()
	})
	return server.URL, lost
}
