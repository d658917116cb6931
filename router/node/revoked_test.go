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
		rq, err := http.NewRequestWithContext(t.Context(), method, "https://"+m.cfg.HTTP+path, strings.NewReader(body))
		if err != nil {
			return 0, "", err
		}
		rs, err := c.Do(rq)
		if err != nil {
			return 0, "", err
		}
		defer rs.Body.Close()
		text, err := io.ReadAll(rs.Body)
		return rs.StatusCode, string(text), err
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
