package node_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/testdata/bank"
	"lockstep/txlog/cert"
	"lockstep/txlog/peer"
	"lockstep/txlog/testkit/wait"
)

// authority is a cluster's certificate authority, with its signed files and revocation list.
type authority struct {
	t    *testing.T
	by   *cert.Authority
	dir  string
	list []byte
}

func newAuthority(t *testing.T) *authority {
	by, pair, err := cert.NewAuthority("test", time.Now(), cert.Lasts)
	a := &authority{t: t, by: by, dir: t.TempDir()}
	a.keep("ca", pair, err)
	a.revoke()
	return a
}

func (a *authority) keep(name string, p cert.Pair, err error) cert.Files {
	a.t.Helper()
	f := cert.Files{CA: filepath.Join(a.dir, "ca"), Cert: filepath.Join(a.dir, name), Key: filepath.Join(a.dir, name+".key")}
	if err == nil {
		err = p.Write(f.Cert, f.Key, false)
	}
	if err != nil {
		a.t.Fatal(err)
	}
	return f
}

func (a *authority) node(name string) cert.Files {
	p, err := a.by.Node(name, []string{"127.0.0.1"}, cert.Lasts)
	return a.keep(name, p, err)
}

func (a *authority) client(name string) cert.Files {
	p, err := a.by.Client(name, cert.Lasts)
	return a.keep(name, p, err)
}

// revoke puts certificates on the list that all nodes have.
func (a *authority) revoke(files ...cert.Files) {
	a.t.Helper()
	var numbers []*big.Int
	for _, f := range files {
		p, err := cert.ReadPair(f.Cert, f.Key)
		if err != nil {
			a.t.Fatal(err)
		}
		n, err := a.by.Number(p.Cert)
		if err != nil {
			a.t.Fatal(err)
		}
		numbers = append(numbers, n)
	}
	list, err := a.by.NewList(a.list, numbers)
	if err == nil {
		a.list = list
		err = cert.WriteList(filepath.Join(a.dir, "crl"), list)
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

// browser is a client that shows a certificate and keeps its connection.
func browser(t *testing.T, f cert.Files) *http.Client {
	t.Helper()
	settings, err := cert.ForClient(f)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: settings}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: patience}
}

// Once the nodes have the revocation list, revoked nodes and clients are disconnected and can't
// reconnect.
func TestSlowWhoIsRevokedIsShutOut(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	var logs logBuffer
	secure := func(m *member, f cert.Files) *member {
		m.cfg.Security = config.Security{CACert: f.CA, Cert: f.Cert, Key: f.Key, Revoked: filepath.Join(a.dir, "crl")}
		m.cfg.Log = logs.logger()
		return m
	}
	third := a.node("n3")
	nodes := []*member{secure(newMember(t, "n1"), a.node("n1"))}
	nodes[0].start()
	for name, f := range map[string]cert.Files{"n2": a.node("n2"), "n3": third} {
		m := secure(newMember(t, name, nodes[0].cfg.Raft), f)
		m.start()
		nodes = append(nodes, m)
	}
	alice := a.client("alice")
	admin, stolen := browser(t, cert.Files{CA: alice.CA}), browser(t, alice)
	ask := func(c *http.Client, m *member, method, path, body string) (int, string, error) {
		return readWhole(roundTrip(t.Context(), c, method, "https://"+m.cfg.HTTP+path, strings.NewReader(body)))
	}
	for _, m := range nodes {
		m.awaitReady()
	}
	for _, do := range [][3]string{
		{"POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`}, {"PUT", "/v1/groups/bank/schema", bank.Schema},
		{"POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`},
	} {
		if status, text, err := ask(admin, nodes[0], do[0], do[1], do[2]); status/100 != 2 {
			t.Fatalf("%s %s: %d %s %v", do[0], do[1], status, text, err)
		}
	}
	row := "/v1/groups/bank/tables/accounts/rows?key=a&timeout=1" // fail quickly if no node answers
	var revoked *member
	for _, m := range nodes {
		if status, text, err := ask(stolen, m, "GET", strings.TrimSuffix(row, "&timeout=1"), ""); status != 200 {
			t.Fatalf("before: %d %s %v", status, text, err)
		}
		if m.cfg.Name == "n3" {
			revoked = m
		}
	}

	a.revoke(third, alice)
	awaits(t, "the others hear no heartbeat of n3", func() bool {
		_, text, _ := ask(admin, nodes[0], "GET", "/v1/nodes/n3", "")
		return strings.Contains(text, `"status":"unavailable"`)
	})
	awaits(t, "n3 reads nothing of the cluster any more", func() bool {
		status, _, err := ask(admin, revoked, "GET", row, "")
		return err == nil && status >= 500
	})
	for _, m := range nodes {
		awaits(t, "the revoked client has no connection to "+m.cfg.Name, func() bool {
			_, _, err := ask(stolen, m, "GET", row, "")
			return err != nil
		})
	}
	again := a.node("n4")
	a.revoke(again)
	fourth := secure(newMember(t, "n4", nodes[0].cfg.Raft), again)
	awaits(t, "the list has n4", func() bool {
		shown, err := cert.ReadPair(again.Cert, again.Key)
		if err != nil {
			t.Fatal(err)
		}
		own, err := tls.X509KeyPair(shown.Cert, shown.Key)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", nodes[0].cfg.HTTP, &tls.Config{Certificates: []tls.Certificate{own}, InsecureSkipVerify: true})
		if err != nil {
			return true
		}
		defer conn.Close()
		fmt.Fprint(conn, "GET /healthz HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n")
		answer, _ := io.ReadAll(conn)
		return !bytes.Contains(answer, []byte("200 OK"))
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	told := regexp.MustCompile(`waiting to join.*a certificate was refused`) // by n4 itself
	joins := make(chan error, 1)
	go func() {
		_, err := node.Start(ctx, fourth.cfg)
		joins <- err
	}()
	wait.Until(t, "the logs say that n4 was refused, and why", func() (string, bool) {
		text := logs.String()
		return text, strings.Contains(text, "the certificate was revoked: it is that of node n4") && told.MatchString(text)
	})
	cancel()
	if err := wait.For(t, "n4 to give up", joins); err == nil || !strings.Contains(err.Error(), "a certificate was refused") {
		t.Errorf("n4 joins: %v", err)
	}
	if _, text, _ := ask(admin, nodes[0], "GET", "/v1/nodes", ""); strings.Contains(text, `"n4"`) {
		t.Errorf("n4 has joined: %s", text)
	}
	if status, text, err := ask(admin, nodes[0], "POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 1}}`); status != 200 {
		t.Errorf("the other nodes should still work: %d %s %v", status, text, err)
	}
}

// A joining node must match its certificate. With n9's, it can neither join as n8 nor replace n1.
func TestANewcomerIsWhoItsCertificateNames(t *testing.T) {
	dir := t.TempDir()
	by, pair, err := cert.NewAuthority("test", time.Now(), cert.Lasts)
	write := func(name string, p cert.Pair, err error) cert.Files {
		t.Helper()
		f := cert.Files{CA: filepath.Join(dir, "ca"), Cert: filepath.Join(dir, name), Key: filepath.Join(dir, name+".key")}
		if err == nil {
			err = p.Write(f.Cert, f.Key, false)
		}
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	write("ca", pair, err)
	own, err := by.Node("n1", nil, cert.Lasts)
	f := write("n1", own, err)
	m := newMember(t, "n1")
	m.cfg.Security = config.Security{CACert: f.CA, Cert: f.Cert, Key: f.Key}
	m.start()

	other, err := by.Node("n9", nil, cert.Lasts)
	shown, err := cert.Open(write("n9", other, err), nil)
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 7, Certificates: shown})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	for _, one := range []struct{ says, want string }{
		{`"id": "0000000000000007", "name": "n8"`, "its certificate is that of node n9, and it calls itself n8"},
		{`"id": "0000000000000007", "name": "n1", "replace": true`, "and it calls itself n1"},
		{`"id": "0000000000000008", "name": "n9"`, "its certificate is that of node n9"},
		{`"id": "0000000000000007", "name": "n8", "relayed": true`, "only members may relay"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		answer, _, err := stranger.CallAddr(ctx, m.cfg.Raft, 'J', fmt.Appendf(nil, `{%s, "http": %q, "raft": %q}`, one.says, freeAddress(t), stranger.Addr()))
		cancel()
		if err != nil || !strings.Contains(string(answer), one.want) {
			t.Errorf("%s: %s %v, want %q", one.says, answer, err, one.want)
		}
	}
}
