package router

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

func TestTooManyConnectionsGetAProblem(t *testing.T) {
	for code, limit := range map[string]func(*Config){
		"overloaded":  func(c *Config) { c.MaxConnsPerIP, c.HeadTimeout = 1, wait.Patience },
		"unavailable": func(c *Config) { c.Concurrency, c.HeadTimeout = 1, wait.Patience },
	} {
		addr := bankServer(t, limit)
		ask := func() (string, bool) {
			conn := connect(t, addr)
			defer conn.Close()
			fmt.Fprint(conn, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
			status, text := answerOn(t, conn)
			return text, status == 200
		}
		first := connect(t, addr)
		if text, _ := ask(); !strings.Contains(text, `"code":"`+code+`","outcome":"not_applied","retryable":true`) {
			t.Errorf("want %s, got %s", code, text)
		}
		first.Close()
		wait.Until(t, "a closed connection makes room", ask)
	}
}

// Many clients read the answer only after they have sent everything.
func TestRefusalsSurviveVeryLargeBodies(t *testing.T) {
	addr, body := bankServer(t), make([]byte, 40<<20)
	for code, head := range map[string]string{
		"too_large":        transactionsPath + " HTTP/1.1",
		"unknown_group":    "/v1/groups/none/transactions HTTP/1.1",
		"header_too_large": transactionsPath + " HTTP/1.1\r\nCookie: " + strings.Repeat("x", 20<<10),
		"8 MiB":            transactionsPath + " HTTP/1.0\r\nContent-Type: application/x-ndjson",
	} {
		conn := connect(t, addr)
		fmt.Fprintf(conn, "POST %s\r\nHost: x\r\nContent-Length: %d\r\n\r\n", head, len(body))
		if _, err := conn.Write(body); err != nil {
			t.Fatalf("%s: %v", code, err)
		}
		if _, text := answerOn(t, conn); !strings.Contains(text, code) {
			t.Errorf("want %s, got %s", code, text)
		}
	}
}

// quietFeeds has feeds that send one line and then wait.
type quietFeeds struct {
	*fakeCluster
	ended chan struct{}
}

func (q quietFeeds) Changes(context.Context, string, api.ChangesOptions) (api.Recording, error) {
	return q, nil
}

func (q quietFeeds) Close() {}

func (q quietFeeds) Write(ctx context.Context, w io.Writer) error {
	fmt.Fprint(w, "first\n")
	<-ctx.Done()
	q.ended <- struct{}{}
	return ctx.Err()
}

// feedServer serves the bank, and reports each feed that ends.
func feedServer(t *testing.T) (addr string, ended chan struct{}) {
	ended = make(chan struct{}, 1)
	return bankServer(t, func(c *Config) { c.Cluster = quietFeeds{c.Cluster.(*fakeCluster), ended} }), ended
}

// hangUpOnFeed reads a feed's first line, disconnects, and waits for the feed to end.
func hangUpOnFeed(t *testing.T, addr, version string, ended chan struct{}) {
	conn := connect(t, addr)
	fmt.Fprintf(conn, "GET /v1/groups/bank/changes %s\r\nHost: x\r\n\r\n", version)
	for word := ""; word != "first"; {
		if _, err := fmt.Fscan(conn, &word); err != nil || word == "chunked" && version == "HTTP/1.0" {
			t.Fatalf("%s: %q, %v", version, word, err)
		}
	}
	conn.Close()
	wait.For(t, "the feed ends", ended)
}

func TestAFeedEndsWithItsReader(t *testing.T) {
	addr, ended := feedServer(t)
	hangUpOnFeed(t, addr, "HTTP/1.1", ended)
	hangUpOnFeed(t, addr, "HTTP/1.0", ended)
}

func TestLargeHeadsAreForwarded(t *testing.T) {
	c, _, _ := twoNodes(t)
	for _, kind := range []string{"application/json", "application/x-ndjson"} {
		_, _, text := send(t, c, "POST", transactionsPath, transferOfOne, "Content-Type", kind, "Baggage", strings.Repeat("x", Defaults().HeaderBytes-250))
		if !strings.Contains(text, `"committed"`) {
			t.Errorf("%s: %s", kind, text)
		}
	}
}

// leaderless is a cluster whose group has no majority.
type leaderless struct{ *fakeCluster }

func (l leaderless) Lookup(name string) (Group, bool) { return leaderlessGroup{l.groups[name]}, true }

type leaderlessGroup struct{ *fakeGroup }

func (leaderlessGroup) HasPrimary() bool { return false }

func (leaderlessGroup) ReadIndex(context.Context) (uint64, error) { return 0, errNoRound }

func TestAdministrationNeedsAMajority(t *testing.T) {
	cluster := &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}
	_, ln := startServer(t, cluster, func(c *Config) { c.Cluster, c.ReadPatience = leaderless{cluster}, time.Millisecond })
	for path, method := range map[string]string{"schema": "PUT", "verify": "POST", "primary": "POST"} {
		if _, _, text := send(t, clientOf(t, ln), method, "/v1/groups/bank/"+path, `{"node":"n1"}`); !strings.Contains(text, `"code":"no_quorum"`) {
			t.Errorf("%s: %s", path, text)
		}
	}
}

// A later write, such as the last one of TLS, must not go to a buffer that others use.
func TestAPanicWhileWritesAreJoinedSharesNoBuffer(t *testing.T) {
	s, ln := startServer(t, &fakeCluster{})
	conn := &lingeringConn{Conn: dial(t, ln)}
	defer func() {
		if recover() == nil || s.getBuffer() == conn.joined {
			t.Error("want a panic, after which the connection's buffer is not in the pool")
		}
	}()
	_ = s.writeChunk(conn, nil, []byte("x"))
}
