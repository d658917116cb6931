//go:build clients

package conformance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const callersSchema = `
tables:
  notes:
    key: [owner, n]
    columns: {owner: {type: string}, n: {type: int}}
topics: {of_ann: {}, of_bob: {}}
procedures:
  echo: {params: {owner: string}, body: return params.owner}
  list:
    params: {owner: string}
    steps: [{scan: {table: notes, prefix: [params.owner], as: found}}]
    return: found
`

// A mark, such as of_ann, is in the arguments of each call. So a request shows whose it is.
var marks = regexp.MustCompile(`of_(ann|bob)`)

// callersPlan tells a driver what its function for credentials returns. The driver makes every kind of
// call for each visitor, all at once and through one client.
type callersPlan struct {
	Server   string    `json:"server"`
	Visitors []visitor `json:"visitors"`
	Stranger string    `json:"stranger"` // the token outside a visitor's context, where iterators are read
}

type visitor struct {
	Mark  string `json:"mark"`
	First string `json:"first"` // the token when the call is made
	Later string `json:"later"` // the token from then on
}

// callEnding is a driver's report about one call.
type callEnding struct {
	Kind string `json:"kind"`
	Code string `json:"code"` // "ok", or the code of the node's refusal
	// Long calls must succeed, or their later requests would be missing.
	Long bool `json:"long"`
}

// Each driver finds its client's methods by reflection, and fails if it can't call one of them.
func TestEveryCallKeepsItsCaller(t *testing.T) {
	c := startCluster(t, clusterOptions{Group: "g", Schema: callersSchema})
	c.requireTokens(t)
	app := &cluster{Nodes: c.Nodes, Token: c.createToken(t, "app", "writer@g")}
	issuer := app.client(t)
	holders := map[string]tokenHolder{}
	session := func(mark, user, tenant string, lifetime time.Duration) string {
		who := &client.SessionUser{Name: user, Claims: map[string]string{"tenant": tenant}, Rate: 100_000 - len(holders)}
		s, err := issuer.Session(t.Context(), client.SessionOptions{Role: "writer", User: who, Expires: lifetime})
		if err != nil {
			t.Fatal(err)
		}
		holders["Bearer "+s.Token] = tokenHolder{mark: mark, expired: lifetime == time.Second}
		return s.Token
	}
	ann, oldAnn := session("of_ann", "ann", "acme", time.Hour), session("of_ann", "ann", "acme", time.Second)
	bob, oldBob := session("of_bob", "bob", "bolt", time.Hour), session("of_bob", "bob", "bolt", time.Second)
	eve, bobElsewhere := session("", "eve", "acme", time.Hour), session("", "bob", "acme", time.Hour)
	fillFor(t, c, "of_ann")
	fillFor(t, c, "of_bob")
	late := (&cluster{Nodes: c.Nodes, Token: oldBob}).client(t)
	wait.Until(t, "the short sessions have expired", func() (error, bool) {
		_, err := late.Topics(t.Context(), "g")
		return err, client.HasCode(err, "unauthenticated")
	})

	drivers := map[string]func(*testing.T, callersPlan) []callEnding{
		"Go":                 driveGo,
		"TypeScript headers": driverProcess("node", "../typescript/test/callers.mjs", "headers"),
		"TypeScript token":   driverProcess("node", "../typescript/test/callers.mjs", "token"),
		"Python blocking":    driverProcess("python3", "../python/tests/callers.py", "blocking"),
		"Python asyncio":     driverProcess("python3", "../python/tests/callers.py", "asyncio"),
	}
	for _, story := range []struct {
		name     string
		visitors []visitor
		refused  bool
	}{
		{"the user changes", []visitor{{"of_ann", ann, eve}, {"of_bob", bob, bobElsewhere}}, false},
		{"the session is renewed", []visitor{{"of_ann", oldAnn, ann}, {"of_bob", oldBob, bob}}, false},
		{"the new session is another user's", []visitor{{"of_ann", oldAnn, eve}, {"of_bob", oldBob, bobElsewhere}}, true},
	} {
		for name, drive := range drivers {
			t.Run(story.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				plan := callersPlan{Server: startCheckpoint(t, c, holders), Visitors: story.visitors, Stranger: eve}
				endings := drive(t, plan)
				if len(endings) == 0 {
					t.Error("the driver made no call")
				}
				for _, end := range endings {
					mustSucceed := end.Long && !story.refused
					if (end.Code == "unauthenticated") != story.refused || mustSucceed && end.Code != "ok" {
						t.Errorf("%s ended with %s", end.Kind, end.Code)
					}
				}
			})
		}
	}
}

// fillFor gives a visitor enough of everything for several pages, and messages for all workers.
func fillFor(t *testing.T, c *cluster, mark string) {
	t.Helper()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, admin := t.Context(), c.client(t)
	for n := range 2 {
		check(admin.Execute(ctx, "g", []client.Statement{{SQL: "insert into notes (owner, n) values (?, ?)", Params: []any{mark, n}}}, ""))
		check(admin.Files("g").Put(ctx, fmt.Sprintf("%s/%d", mark, n), strings.NewReader(mark), client.PutFileOptions{}))
	}
	topic := admin.Topic("g", mark)
	check(topic.Consumer("worker").Put(ctx, client.ConsumerConfig{From: client.FromStart, Mode: "shared"}))
	check(topic.AppendLines(ctx, bytes.Repeat([]byte(`{"value": 1}`+"\n"), 500), ""))
}

type tokenHolder struct {
	mark    string // empty if no request may have this token
	expired bool
}

// startCheckpoint starts a proxy that compares each request's token with its marks. It also refuses
// each request once, so that the call must repeat it.
func startCheckpoint(t *testing.T, c *cluster, holders map[string]tokenHolder) string {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Nodes[0].HTTP})
	node.Transport = transport
	node.ErrorLog = log.New(io.Discard, "", 0) // clients leave their feeds and polls
	var seen sync.Map
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		request := fmt.Sprintf("%s %s %s", r.Method, r.URL, body)
		holder := holders[r.Header.Get("Authorization")]
		if holder.mark == "" {
			t.Errorf("%.200s has a stranger's token", request)
		} else if marks.MatchString(strings.ReplaceAll(request, holder.mark, "")) {
			t.Errorf("%.200s has the token %s", request, holder.mark)
		}
		if holder.expired || strings.HasSuffix(r.URL.Path, "/batch") { // a refused batch would be the last
			node.ServeHTTP(w, r)
		} else if _, again := seen.LoadOrStore(holder.mark+request, true); again {
			node.ServeHTTP(w, r)
		} else {
			http.Error(w, `{"code": "no_primary", "outcome": "not_applied", "retryable": true}`, http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// driverProcess returns a driver that reads the plan and prints the endings, both as JSON.
func driverProcess(program string, args ...string) func(*testing.T, callersPlan) []callEnding {
	return func(t *testing.T, plan callersPlan) (endings []callEnding) {
		input, err := json.Marshal(plan)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Env = append(os.Environ(), "PYTHONPATH=../python/src", "PYTHONDONTWRITEBYTECODE=1")
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), t.Output()
		output, err := cmd.Output()
		if err == nil {
			err = json.Unmarshal(output, &endings)
		}
		if err != nil {
			t.Fatalf("%s: %v", args[0], err)
		}
		return endings
	}
}
