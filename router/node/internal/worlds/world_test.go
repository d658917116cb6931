package worlds

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// world is a cluster of one node. It serves one seed after the other, each in a new group.
type world struct {
	url        string
	client     *http.Client
	admin, app string     // tokens
	applying   sync.Mutex // while the test has it, the group applies no entries

	// These belong to the present seed.
	t        *testing.T
	group    string
	sessions map[user]string
	marks    []string        // earlier revisions; equal indexes mean the same moment in both worlds
	received map[user]answer // the last messages, or the last ticket
}

// pausable is a state machine that the test can keep behind its log.
type pausable struct {
	txlog.StateMachine
	applying *sync.Mutex
}

func (p pausable) Apply(entries []entry.Raw) error {
	p.applying.Lock()
	defer p.applying.Unlock()
	return p.StateMachine.Apply(entries)
}

func startWorld(t *testing.T) *world {
	w := &world{t: t, client: &http.Client{Transport: &http.Transport{DisableCompression: true}, Timeout: wait.Patience}}
	cfg := node.Defaults()
	cfg.Name, cfg.Data, cfg.Bootstrap = "n1", t.TempDir(), true
	cfg.HTTP, cfg.Raft = freeAddress(t), freeAddress(t)
	cfg.Log = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	cfg.QueryBudget = 1             // so fewer rows make a large neighbour
	cfg.Overrides.ElectionTicks = 3 // each new group waits for an election
	cfg.Overrides.NoSuccessor = func() bool { return true }
	cfg.Overrides.Plant = func(group string, sm txlog.StateMachine) txlog.StateMachine {
		if group == catalog.SystemGroup {
			return sm
		}
		return pausable{sm, &w.applying}
	}
	n, err := node.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		w.client.CloseIdleConnections()
		ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
		defer cancel()
		if err := n.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	wait.For(t, "the node is ready", n.Ready())
	w.url = "http://" + n.HTTPAddr()
	w.await("the cluster has the newest format", asAdmin("GET", "/v1/format", ""), func(a answer) bool {
		return a.field("version") == fmt.Sprint(engine.NewestFormat)
	})
	w.admin = w.must("POST", "/v1/auth/tokens", `{"name": "admin", "roles": ["admin"]}`).field("token")
	w.app = w.must("POST", "/v1/auth/tokens", `{"name": "app", "roles": ["writer"]}`).field("token")
	w.await("authentication is on", asAdmin("PUT", "/v1/auth", `{"enabled": true}`), answer.succeeded)
	return w
}

// startPlainWorld starts a world with the group g, for a test without seeds.
func startPlainWorld(t *testing.T) *world {
	w := startWorld(t)
	w.begin(t, "g", schemaVariant{}, roleVariant{Group: "g", Orders: "membership != null", Lines: "membership != null"})
	return w
}

func freeAddress(t *testing.T) string {
	port, err := ports.Hold(t)
	if err != nil {
		t.Fatal(err)
	}
	return ports.Address(port)
}

// begin creates a group that lasts until the end of t.
func (w *world) begin(t *testing.T, group string, schema schemaVariant, role roleVariant) {
	w.t, w.group = t, group
	w.sessions, w.received, w.marks = map[user]string{}, map[user]answer{}, nil
	w.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1"]}`)
	t.Cleanup(func() {
		if !t.Failed() { // otherwise a hold may be open
			w.await("the group is deleted", asAdmin("DELETE", "/v1/groups/"+group, ""), answer.succeeded)
		}
	})
	w.must("PUT", "schema", render(t, "schema", schema))
	w.must("POST", "timers/pause", "") // see trial.runDelayedCalls
	w.applyRole(role)
}

// applyRole returns when the group's log has the role.
func (w *world) applyRole(role roleVariant) {
	if w.must("PUT", "/v1/roles/member", render(w.t, "role", role)).field("status") == "done" {
		return
	}
	// The machine is busy. A statement commits only if the log has the roles with which it was evaluated.
	probe := request{by: bolt.users()[0], verb: "POST", path: "execute", body: `{"statements": [{"sql": "select n from orders"}]}`}
	w.await("the group has the role", probe, answer.succeeded)
}

// request is the same for both worlds. Values that differ are written <mark0>, <receipt>, <offset> and <ticket>.
type request struct {
	by       user   // the zero value is the admin
	route    string // empty unless it comes from a story
	verb     string
	path     string // below the group, unless it begins with a slash
	query    string
	headers  []string
	body     string
	id, call string // of its story
}

func asAdmin(verb, path, body string) request { return request{verb: verb, path: path, body: body} }

func (r request) String() string {
	target := strings.TrimSuffix(r.path+"?"+r.query, "?")
	return strings.TrimSpace(fmt.Sprintf("%s: %s %s  %s", r.by, r.verb, strings.Join(append([]string{target}, r.headers...), " | "), r.body))
}

// answer has the status 0 if the connection has failed.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) String() string { return fmt.Sprint(a.status, " ", strings.TrimSpace(a.body)) }

// succeeded also looks for problems in the lines of batches and streams.
func (a answer) succeeded() bool {
	isPage := strings.HasPrefix(a.header.Get("Content-Type"), "text/html")
	return a.status/100 == 2 && (isPage || !strings.Contains(a.body, `"type":"/problems/`))
}

// field returns the first string or number with a name, at any depth, or "".
func (a answer) field(name string) string {
	_, rest, _ := strings.Cut(a.body, `"`+name+`":`)
	decoder := json.NewDecoder(strings.NewReader(rest))
	decoder.UseNumber()
	token, err := decoder.Token()
	if err != nil {
		return ""
	}
	return fmt.Sprint(token)
}

// revision is 0 if the answer has none.
func (a answer) revision() int {
	n, _ := strconv.Atoi(a.field("revision"))
	return n
}

var localValue = regexp.MustCompile(`<(mark\d+|receipt|offset|ticket)>`)

// prepare gives a request this world's address, token and values.
func (w *world) prepare(r request) *http.Request {
	localize := func(text string) string {
		return localValue.ReplaceAllStringFunc(text, func(name string) string {
			name = strings.Trim(name, "<>")
			if i, err := strconv.Atoi(strings.TrimPrefix(name, "mark")); err == nil {
				return w.marks[i]
			}
			return w.received[r.by].field(name)
		})
	}
	if !strings.HasPrefix(r.path, "/") {
		r.path = "/v1/groups/" + w.group + "/" + r.path
	}
	target := strings.TrimSuffix(w.url+r.path+"?"+localize(r.query), "?")
	prepared, err := http.NewRequest(r.verb, target, strings.NewReader(localize(r.body)))
	if err != nil {
		w.t.Fatal(err)
	}
	if token := w.token(r.by); token != "" {
		prepared.Header.Set("Authorization", "Bearer "+token)
	}
	prepared.Header.Set("Request-Timeout", "60") // for a busy machine
	for _, header := range r.headers {
		name, value, _ := strings.Cut(header, ": ")
		prepared.Header.Set(name, value)
	}
	return prepared
}

func (w *world) token(u user) string {
	if u == (user{}) {
		return w.admin
	}
	if w.sessions[u] == "" {
		signIn := fmt.Sprintf(`{"role": "member", "user": %q, "claims": {"tenant": %q}, "expires": "1h"}`, u.name, u.tenant)
		w.sessions[u] = w.must("POST", "/v1/auth/session", signIn, "Authorization: Bearer "+w.app).field("token")
	}
	return w.sessions[u]
}

func (w *world) roundTrip(r *http.Request) answer {
	response, err := w.client.Do(r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil { // that is how a stream fails
		body = append(body, "(broken off)"...)
	}
	return answer{response.StatusCode, response.Header, string(body)}
}

func (w *world) send(r request) answer {
	got := w.roundTrip(w.prepare(r))
	if r.route == "POST consumer_receive" || r.route == "POST evaluate" {
		w.received[r.by] = got
	}
	return got
}

// start sends a request without waiting for its answer.
func (w *world) start(r request) <-chan answer {
	prepared, done := w.prepare(r), make(chan answer, 1)
	go func() { done <- w.roundTrip(prepared) }()
	return done
}

// must sends a request as the admin.
func (w *world) must(verb, path, body string, headers ...string) answer {
	w.t.Helper()
	r := request{verb: verb, path: path, body: body, headers: headers}
	got := w.send(r)
	if !got.succeeded() {
		w.t.Fatalf("%s\n%s", r, got)
	}
	return got
}

func (w *world) await(what string, r request, holds func(answer) bool) {
	w.t.Helper()
	wait.Until(w.t, what, func() (answer, bool) {
		got := w.send(r)
		return got, holds(got)
	})
}

// awaitGauge waits until a metric has reached a value, or the request that should raise it has its answer.
func (w *world) awaitGauge(series string, least int, answered <-chan answer) {
	w.t.Helper()
	w.await(fmt.Sprint(series, " reaches ", least), asAdmin("GET", "/metrics", ""), func(a answer) bool {
		_, rest, _ := strings.Cut(a.body, "\n"+series+" ")
		text, _, _ := strings.Cut(rest, "\n")
		n, _ := strconv.Atoi(text)
		return n >= least || len(answered) > 0
	})
}
