package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/txlog/cert"
	"lockstep/txlog/loglimit"
	"lockstep/txlog/testkit/wait"
)

// authority creates certificates for tests, each in its own files.
type authority struct {
	t  testing.TB
	by *cert.Authority
	ca string
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	by, pair, err := cert.NewAuthority("test", time.Now(), cert.AuthorityLasts)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{t, by, filepath.Join(t.TempDir(), "ca.crt")}
	a.write(pair, a.ca)
	return a
}

func (a *authority) write(p cert.Pair, file string) cert.Files {
	a.t.Helper()
	if err := p.Write(file, file+".key", true); err != nil {
		a.t.Fatal(err)
	}
	return cert.Files{CA: a.ca, Cert: file, Key: file + ".key"}
}

// node returns a node's certificate and client a client's, ready for a Network.
func (a *authority) node(name string) *cert.Source { return a.open(a.by.Node(name, nil, cert.Lasts)) }
func (a *authority) client(name string) *cert.Source {
	return a.open(a.by.Client(name, cert.Lasts))
}

func (a *authority) open(p cert.Pair, err error) *cert.Source {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	s, err := cert.Open(a.write(p, filepath.Join(a.t.TempDir(), "own")), nil)
	if err != nil {
		a.t.Fatal(err)
	}
	return s
}

// journal is a log that tests can read.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) has(t *testing.T, text string) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("the log says %q", text), func() (string, bool) {
		j.mu.Lock()
		defer j.mu.Unlock()
		all := j.text.String()
		return all, strings.Contains(all, text)
	})
}

// names has the nodes that the cluster knows.
func names(node uint64) (string, bool) {
	name, ok := map[uint64]string{0xa: "a", 0xb: "b"}[node]
	return name, ok
}

// Only nodes of this cluster's authority can connect. Both sides log why others are refused, and
// the fix.
func TestNodesTalkWithinTLSAndStrangersDoNot(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	pair, _ := cert.ReadPair(ours.ca, ours.ca+".key")
	earlier, err := cert.ReadAuthority(pair, time.Now().Add(-time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range []struct {
		name      string
		shows     *cert.Source
		self      uint64
		want      error
		told, log string // the dialling side's log, and the accepting side's
	}{
		{"a node of the cluster", ours.node("a"), 0xa, nil, "", ""},
		{"a node that the cluster doesn't know yet", ours.node("c"), 0xc, nil, "", ""},
		{"another node's id", ours.node("c"), 0xa, ErrUntrusted, "the certificate is that of node c, and node 000000000000000a is a", "is that of node c"},
		{"a client", ours.client("a"), 0xa, ErrUntrusted, "lockstep cert node makes, and this one lacks OU=lockstep-node in its subject and the extended key usage serverAuth", "that of client"},
		{"another cluster's node", theirs.node("a"), 0xa, ErrUntrusted, "it is from", "all nodes need certificates of the authorities"},
		{"another authority", ours.open(theirs.by.Node("a", nil, cert.Lasts)), 0xa, ErrUntrusted, "not signed by the cluster's authority", "not signed by the cluster's authority"},
		{"an expired certificate", ours.open(earlier.Node("a", nil, time.Minute)), 0xa, ErrUntrusted, "x509: certificate has expired", "has expired"},
		{"a node without TLS", nil, 0xa, ErrSecure, "start the node without it with --cacert, --cert and --key", "start the node without it"},
	} {
		t.Run(one.name, func(t *testing.T) {
			var near, far journal
			b := open(t, 0xb, func(c *Config) {
				c.Certificates, c.Name, c.Log = ours.node("b"), names, slog.New(slog.NewTextHandler(&far, nil))
			})
			b.HandleCall('q', func(ctx context.Context, _ uint64, _ []byte) ([]byte, error) {
				who, ok := Certified(ctx)
				if !ok {
					return nil, errors.New("nobody")
				}
				return []byte(who.String()), nil
			})
			a := open(t, one.self, func(c *Config) {
				c.Certificates, c.Log = one.shows, slog.New(slog.NewTextHandler(&near, nil))
			})
			a.Learn(0xb, b.Addr())
			got, err := a.Call(within(t), 0xb, 'q', nil)
			if !errors.Is(err, one.want) || one.want != nil && !strings.Contains(err.Error(), one.told) {
				t.Fatalf("got %v, want %v: %s", err, one.want, one.told)
			}
			if one.want == nil {
				if string(got) != one.shows.Held().Whose.String() {
					t.Fatalf("the question came from %s", got)
				}
				return
			}
			near.has(t, one.told)
			far.has(t, one.log)
		})
	}
}

// The reverse: a node with TLS dials one without.
func TestANodeWithTLSDialsOneWithout(t *testing.T) {
	var far journal
	b := open(t, 0xb, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&far, nil)) })
	a := open(t, 0xa, func(c *Config) { c.Certificates = newAuthority(t).node("a") })
	a.Learn(0xb, b.Addr())
	if _, err := a.Dial(within(t), 0xb, echo); !errors.Is(err, ErrPlain) || !strings.Contains(err.Error(), remedyPlain) {
		t.Fatalf("got %v", err)
	}
	far.has(t, "start this node with --cacert, --cert and --key")
}

// If another node answers with its own valid certificate, it isn't mistaken for the one that was
// dialled.
func TestAnotherNodeAtTheAddress(t *testing.T) {
	ours := newAuthority(t)
	b := open(t, 0xb, func(c *Config) { c.Certificates = ours.node("c") }) // it has b's data and c's certificate
	serveEcho(b)
	a := open(t, 0xa, func(c *Config) { c.Certificates, c.Name = ours.node("a"), names })
	a.Learn(0xb, b.Addr())
	if _, err := a.Dial(within(t), 0xb, echo); !errors.Is(err, ErrUntrusted) {
		t.Fatalf("got %v", err)
	}
}

// The same with TLS: silent connections delay nobody, and invalid bytes end only the sender's
// connection.
func TestSilenceAndGarbageBeforeTLS(t *testing.T) {
	ours := newAuthority(t)
	secure := func(name string) func(*Config) { return func(c *Config) { c.Certificates = ours.node(name) } }
	a, b := open(t, 0xa, secure("a")), open(t, 0xb, func(c *Config) { secure("b")(c); c.HandshakeTimeout = wait.Patience })
	serveEcho(b)
	a.Learn(0xb, b.Addr())
	for _, g := range []string{"", "G", "GET / HTTP/1.1\r\n\r\n", "\x16", "\x16\x03\x01\xff\xff", "\x16\x03\x01\x00\x05hello", "LSTP\x01"} {
		raw, err := net.Dial("tcp", b.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		_, _ = io.WriteString(raw, g)
	}
	start := time.Now()
	c := dial(t, a, 0xb, echo)
	big := bytes.Repeat([]byte("x"), 3<<20)
	go func() { _ = c.Send(big) }()
	if got, err := c.ReadFrame(); err != nil || !bytes.Equal(got, big) {
		t.Fatalf("%d bytes came back: %v", len(got), err)
	}
	if took := time.Since(start); took > wait.Patience/2 {
		t.Fatalf("silent connections delayed a peer by %s", took)
	}
}

// FuzzReceive checks that no first bytes of a TLS connection cause a panic or are accepted.
func FuzzReceive(f *testing.F) {
	n := &Network{cfg: Config{Certificates: newAuthority(f).node("n")}}
	n.cfg.defaults()
	hello := &memory{read: bytes.NewReader(nil)}
	_ = tls.Client(hello, n.cfg.Certificates.Dial()).Handshake()
	f.Add(hello.written.Bytes())
	f.Add([]byte("LSTP\x01"))
	f.Add([]byte("\x16\x03\x01\x00\x05hello"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, who, err := n.receive(&memory{read: bytes.NewReader(b)}); err == nil {
			t.Fatalf("%v was let in", who)
		}
	})
}

// BenchmarkFrames measures a frame's round trip with and without TLS: 200 bytes like a heartbeat,
// and 64 KiB like messages with a full log entry.
func BenchmarkFrames(b *testing.B) {
	ours := newAuthority(b)
	for _, size := range []int{200, 64 << 10} {
		for _, secure := range []bool{false, true} {
			b.Run(fmt.Sprintf("size=%d/tls=%v", size, secure), func(b *testing.B) {
				change := func(name string) func(*Config) {
					return func(c *Config) {
						if secure {
							c.Certificates = ours.node(name)
						}
					}
				}
				near, far := open(b, 0xa, change("a")), open(b, 0xb, change("b"))
				serveEcho(far)
				near.Learn(0xb, far.Addr())
				c := dial(b, near, 0xb, echo)
				_ = c.SetReadDeadline(time.Time{})
				frame, buf := make([]byte, size), []byte(nil)
				b.SetBytes(int64(2 * size))
				for b.Loop() {
					if err := c.Send(frame); err != nil {
						b.Fatal(err)
					}
					got, err := c.ReadFrameInto(buf)
					if err != nil {
						b.Fatal(err)
					}
					buf = got
				}
			})
		}
	}
}

// Nodes may share a host, so each revoked node is logged separately. Text that a stranger can
// choose doesn't fill the log.
func TestEachRevokedNodeIsLogged(t *testing.T) {
	var told journal
	n := open(t, 0xa, func(c *Config) { c.Log = slog.New(loglimit.Handler(slog.NewTextHandler(&told, nil))) })
	for range 10 {
		for _, name := range []string{"n3", "n4"} {
			n.complain("refused", "127.0.0.1:1", explain(fmt.Errorf("%w: it is that of node %s", cert.ErrRevoked, name)))
			n.complain("refused", "127.0.0.1:1", fmt.Errorf("%w: signed by %s", ErrUntrusted, name))
		}
	}
	text := told.text.String()
	for word, want := range map[string]int{"of node n3": 3, "of node n4": 3, "signed by": 3} {
		if got := strings.Count(text, word); got != want {
			t.Errorf("%q is told %d times, not %d:\n%s", word, got, want, text)
		}
	}
}
