package router

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// changingCallers are callers that change while a test runs.
type changingCallers struct {
	Callers
	now atomic.Pointer[callers.Directory]
}

func (m *changingCallers) Directory() *callers.Directory { return m.now.Load() }
func (m *changingCallers) Identify(token string) (*callers.Token, error) {
	return m.now.Load().Identify(token, time.Now())
}

// streamingCluster has recordings and feeds that run until their context ends.
type streamingCluster struct{ *fakeCluster }

func (c *streamingCluster) Export(context.Context, string, api.ExportOptions) (api.Recording, error) {
	return endless{}, nil
}

func (c *streamingCluster) Changes(context.Context, string, api.ChangesOptions) (api.Recording, error) {
	return endless{}, nil
}

type endless struct{}

func (endless) Close() {}
func (endless) Write(ctx context.Context, w io.Writer) error {
	if _, err := io.WriteString(w, "begun\n"); err != nil {
		return err
	}
	<-ctx.Done()
	_, err := io.WriteString(w, context.Cause(ctx).Error())
	return errors.Join(context.Cause(ctx), err)
}

// Long responses end when the token is revoked or expires, the caller loses a role, or
// authentication is turned on.
func TestLastingAnswersEndWithTheRightToThem(t *testing.T) {
	secret, id, hash := callers.NewSecret()
	token := func(role string, expires int64) []callers.Token {
		return []callers.Token{{ID: id, Name: "ann", Hash: hash, Expires: expires, Grants: []callers.Grant{{Role: role, Group: "*"}}}}
	}
	for _, end := range []struct {
		how         string
		before      *callers.Directory
		after       func() *callers.Directory
		anonymous   bool
		code        string
		dataAsWell  bool // feeds and transaction streams also end; they check rows, not roles
		description string
	}{
		{"revoked", callers.NewDirectory(true, token("admin", 0), nil), func() *callers.Directory { return callers.NewDirectory(true, nil, nil) }, false, "unauthenticated", true, "revoked"},
		{"expired", callers.NewDirectory(true, token("admin", 0), nil), func() *callers.Directory {
			return callers.NewDirectory(true, token("admin", time.Now().UnixMilli()), nil)
		}, false, "unauthenticated", true, "is over"},
		{"lost its role", callers.NewDirectory(true, token("admin", 0), nil), func() *callers.Directory { return callers.NewDirectory(true, token("none", 0), nil) }, false, "forbidden", false, "needs the role"},
		{"switched on", callers.NewDirectory(false, nil, nil), func() *callers.Directory { return callers.NewDirectory(true, token("admin", 0), nil) }, true, "unauthenticated", true, "names no caller"},
	} {
		t.Run(end.how, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				who := &changingCallers{}
				who.now.Store(end.before)
				bank := newBank(t)
				var slow atomic.Bool
				reading := make(chan struct{}, 10)
				bank.readIndex = func(ctx context.Context) (uint64, error) {
					if slow.Load() {
						reading <- struct{}{}
						<-time.After(grantCheckInterval + 100*time.Millisecond) // a slow response
					}
					return 7, nil
				}
				cluster := &streamingCluster{fakeCluster: &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}}
				_, ln := startServer(t, cluster.fakeCluster, func(c *Config) { c.Cluster, c.Callers = cluster, who })
				c := clientOf(t, ln)
				ask := func(method, path, kind string, body io.Reader) *http.Response {
					rq, err := http.NewRequestWithContext(t.Context(), method, "http://lockstep"+path, body)
					if err != nil {
						t.Fatal(err)
					}
					rq.Header.Set("Content-Type", kind)
					if !end.anonymous {
						rq.Header.Set("Authorization", "Bearer "+secret)
					}
					rs, err := c.Do(rq)
					if err != nil {
						t.Error(err)
						return &http.Response{Body: http.NoBody}
					}
					return rs
				}
				ended := map[string]chan string{}
				follow := func(what string, rs *http.Response, first string) {
					lines, over := bufio.NewReader(rs.Body), make(chan string, 1)
					ended[what] = over
					if line, err := lines.ReadString('\n'); err != nil || !strings.Contains(line, first) {
						t.Fatalf("%s begins with %q, %v", what, line, err)
					}
					go func() {
						rest, _ := io.ReadAll(lines) // the content shows how it ended
						_ = rs.Body.Close()
						over <- string(rest)
					}()
				}
				wait := func(what, method, path string) {
					over := make(chan string, 1)
					ended[what] = over
					go func() {
						rs := ask(method, path, "", nil)
						text, _ := io.ReadAll(rs.Body)
						_ = rs.Body.Close()
						over <- string(text)
					}()
				}
				follow("a recording", ask("GET", "/v1/groups/bank/export", "", nil), "begun")
				if end.dataAsWell {
					follow("a feed", ask("GET", "/v1/groups/bank/changes", "", nil), "begun")
					body, lines := io.Pipe()
					t.Cleanup(func() { _ = lines.Close() })
					go func() { _, _ = io.WriteString(lines, oneTransfer+"\n") }()
					follow("a stream of transactions", ask("POST", transactionsPath, "application/x-ndjson", body), "committed")
				}
				wait("a long poll", "GET", "/v1/tasks/close?after_epoch=4")
				synctest.Wait() // it has begun
				slow.Store(true)
				if end.dataAsWell {
					wait("a slow read", "GET", "/v1/groups/bank/tables/accounts/rows?key=alice")
					<-reading
				}
				who.now.Store(end.after())
				for what, over := range ended {
					select {
					case text := <-over:
						if !strings.Contains(text, end.code) || !strings.Contains(text, end.description) {
							t.Errorf("%s ends with %q", what, text)
						}
					case <-time.After(2 * grantCheckInterval):
						t.Errorf("%s does not end when its caller %s", what, end.how)
					}
				}
			})
		})
	}
}
