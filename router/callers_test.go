package router

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/txlog/cert"
)

// fakeCallers serves a fixed directory.
type fakeCallers struct {
	Callers
	directory *callers.Directory
}

func (f fakeCallers) Directory() *callers.Directory { return f.directory }
func (f fakeCallers) Identify(token string) (*callers.Token, error) {
	return f.directory.Identify(token, time.Now())
}

// certificate creates a certificate that is signed by another, or self-signed.
func certificate(t *testing.T, name string, by *tls.Certificate, units ...string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	is := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name, OrganizationalUnit: units}, NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, BasicConstraintsValid: true, IsCA: by == nil,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	parent, signer := is, any(key)
	if by != nil {
		parent, signer = by.Leaf, by.PrivateKey
	}
	raw, err := x509.CreateCertificate(rand.Reader, is, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key, Leaf: leaf}
}

// Only client certificates and bearer tokens identify a caller.
func TestAuthentication(t *testing.T) {
	authority := certificate(t, "authority", nil)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Leaf)
	secret, id, hash := callers.NewSecret()
	over, overID, overHash := callers.NewSecret()
	reads := []callers.Grant{{Role: "reader", Group: "*"}}
	directory := callers.NewDirectory(true, []callers.Token{
		{ID: id, Name: "root", Hash: hash, Grants: reads}, {ID: "c1", Name: "alice", Grants: reads},
		{ID: overID, Name: "late", Hash: overHash, Grants: reads, Expires: 1},
	}, nil)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveOn(t, tls.NewListener(ln, &tls.Config{
		Certificates: []tls.Certificate{certificate(t, "n1", &authority)}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots,
	}), &fakeCluster{}, func(c *Config) { c.Callers = fakeCallers{directory: directory} })
	alice, mallory := certificate(t, "alice", &authority), certificate(t, "mallory", &authority)
	node := certificate(t, "alice", &authority, nodeUnit)
	if !cert.Of(node.Leaf).Node {
		t.Error("nodeUnit no longer matches node certificates")
	}
	for _, one := range []struct {
		who         string
		shows       *tls.Certificate
		name, value string
		want        int
	}{
		{"nobody", nil, "Accept", "*/*", 401},
		{"a token", nil, "Authorization", "Bearer " + secret, 200},
		{"a token with another spelling of Bearer", nil, "Authorization", "bearer  " + secret, 200},
		{"an expired token", nil, "Authorization", "Bearer " + over, 401},
		{"half a token", nil, "Authorization", "Bearer " + secret[:len(secret)-1], 401},
		{"a token's id and hash", nil, "Authorization", "Bearer lockstep_" + id + "_" + hash, 401},
		{"another scheme", nil, "Authorization", "Basic " + secret, 401},
		{"the internal caller header", nil, headerCaller, "root " + id, 401},
		{"a certificate", &alice, "Accept", "*/*", 200},
		{"an unregistered certificate", &mallory, "Accept", "*/*", 401},
		{"a node's certificate, of the same name", &node, "Accept", "*/*", 401},
		{"a certificate as a token", nil, "Authorization", "Bearer c1", 401},
	} {
		client := &tls.Config{RootCAs: roots}
		if one.shows != nil {
			client.Certificates = []tls.Certificate{*one.shows}
		}
		transport := &http.Transport{TLSClientConfig: client}
		rs, _ := sendTo(t, &http.Client{Transport: transport}, "GET", "https://"+ln.Addr().String()+"/v1/status", nil, one.name, one.value)
		transport.CloseIdleConnections()
		if rs.StatusCode != one.want {
			t.Errorf("%s: %d, want %d", one.who, rs.StatusCode, one.want)
		}
	}
}

// A node that doesn't know yet whether authentication is on tries to catch up, and only serves
// public routes.
func TestRequestsWaitForAccessRights(t *testing.T) {
	asked := 0
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveOn(t, ln, &fakeCluster{catchUp: func() error { asked++; return nil }}, func(c *Config) { c.Callers = fakeCallers{} })
	for path, want := range map[string]int{"/healthz": 200, "/v1/status": 503, "/v1/auth": 503, "/v1/groups/bank": 503} {
		rs, err := http.Get("http://" + ln.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = rs.Body.Close()
		if rs.StatusCode != want {
			t.Errorf("%s: %d, not %d", path, rs.StatusCode, want)
		}
	}
	if asked != 3 {
		t.Errorf("the node tried to catch up %d times", asked)
	}
}

// lateRole knows a role only after the node has caught up.
type lateRole struct {
	fakeCallers
	known *atomic.Bool
}

func (l lateRole) IssueSession(context.Context, *callers.Token, api.SessionSpec) (api.Session, error) {
	if !l.known.Load() {
		return api.Session{}, &api.Problem{Code: "invalid", Detail: "there is no such role"}
	}
	return api.Session{}, nil
}

func TestAnOldCatalogRefusesNoSession(t *testing.T) {
	secret, id, hash := callers.NewSecret()
	directory := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "app", Hash: hash, Grants: []callers.Grant{{Role: "writer", Group: "*"}}}}, nil)
	for want, failure := range map[int]error{200: nil, 503: &api.Problem{Code: "no_quorum"}} {
		var known atomic.Bool
		_, address := startLoopback(t, &fakeCluster{catchUp: func() error { known.Store(failure == nil); return failure }},
			func(c *Config) { c.Callers = lateRole{fakeCallers{directory: directory}, &known} })
		rq, _ := http.NewRequest("POST", "http://"+address+"/v1/auth/session", nil)
		rq.Header.Set("Authorization", "Bearer "+secret)
		rs, err := http.DefaultClient.Do(rq)
		if err != nil {
			t.Fatal(err)
		}
		if _ = rs.Body.Close(); rs.StatusCode != want {
			t.Errorf("got %d, want %d", rs.StatusCode, want)
		}
	}
}

// A receive may have acknowledged messages before its caller lost the last role.
func TestAStrangersRetryIsInDoubtIfNobodyLooksItUp(t *testing.T) {
	directory := callers.NewDirectory(true, []callers.Token{{ID: "t", Name: "eve"}}, nil)
	for _, one := range []struct {
		traits  Traits
		key     string
		inDoubt bool
	}{{Keyed | NeedsRole, "k", true}, {Keyed | NeedsRole, "", false}, {0, "k", false}} {
		rq := &Request{
			HTTP: &fasthttp.RequestCtx{}, Group: "g", Directory: directory, Caller: &directory.Tokens[0],
			method: &Method{Verb: POST, Needs: AnyCaller, Traits: one.traits},
		}
		if one.key != "" {
			rq.HTTP.Request.Header.Set("Idempotency-Key", one.key)
		}
		if p := authorize(rq); p == nil || p.Code != "forbidden" || p.NotApplied() == one.inDoubt {
			t.Errorf("%+v: got %+v", one, p)
		}
	}
}

// lateAdmin knows its tokens only after the node has caught up.
type lateAdmin struct {
	fakeCallers
	known *atomic.Bool
}

func (l lateAdmin) Identify(token string) (*callers.Token, error) {
	if !l.known.Load() {
		return nil, callers.ErrUnknown
	}
	return l.fakeCallers.Identify(token)
}

// One node has just made the first admin, and another gets its request to turn authentication on.
func TestAnOldCatalogOverlooksNoNewAdmin(t *testing.T) {
	secret, id, hash := callers.NewSecret()
	admin := callers.Token{ID: id, Name: "root", Hash: hash, Grants: []callers.Grant{{Role: "admin", Group: "*"}}}
	var known, identified atomic.Bool
	serve := func(rq *Request) *api.Problem {
		identified.Store(rq.Caller != nil)
		return nil
	}
	_, address := startLoopback(t, &fakeCluster{catchUp: func() error { known.Store(true); return nil }}, func(c *Config) {
		c.Callers = lateAdmin{fakeCallers{directory: callers.NewDirectory(false, []callers.Token{admin}, nil)}, &known}
		c.Routes = []Route{{Name: "switch", Path: "/v1/switch", Methods: []Method{{Verb: PUT, Needs: MayAdminister, Traits: ChangesRights, Serve: serve}}}}
	})
	rq, _ := http.NewRequest("PUT", "http://"+address+"/v1/switch", nil)
	rq.Header.Set("Authorization", "Bearer "+secret)
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	_ = rs.Body.Close()
	if !identified.Load() {
		t.Errorf("the handler got no caller, and the status is %d", rs.StatusCode)
	}
}

// lateDirectory has the old directory until the node has caught up.
type lateDirectory struct {
	Callers
	current *atomic.Pointer[callers.Directory]
}

func (l lateDirectory) Directory() *callers.Directory { return l.current.Load() }
func (l lateDirectory) Identify(token string) (*callers.Token, error) {
	return l.Directory().Identify(token, time.Now())
}

// One node has just added a caller, and another gets its first request.
func TestAnOldCatalogRefusesNoNewCaller(t *testing.T) {
	secret, id, hash := callers.NewSecret()
	other, _, _ := callers.NewSecret()
	foreignRecovery, _, _ := callers.NewRecoverySecret()
	noMajority := &api.Problem{Code: "no_quorum"}
	before := callers.NewDirectory(true, nil, nil)
	after := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "app", Hash: hash}, {ID: "c1", Name: "alice"}}, nil)
	authority := certificate(t, "authority", nil)
	alice := certificate(t, "alice", &authority)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Leaf)

	for _, one := range []struct {
		name         string
		token        string
		certificates []tls.Certificate
		failure      error
		status       int
		detail       string
		isAtOnce     bool // without catching up
	}{
		{name: "a new token", token: secret, status: 200},
		{name: "a new caller's certificate", certificates: []tls.Certificate{alice}, status: 200},
		{name: "an unknown token", token: other, status: 401, detail: "or was revoked: send a token"},
		{name: "no majority", token: secret, failure: noMajority, status: 401, detail: "ask another node"},
		{name: "another node's recovery token", token: foreignRecovery, status: 401, detail: "only at its own node", isAtOnce: true},
	} {
		t.Run(one.name, func(t *testing.T) {
			var current atomic.Pointer[callers.Directory]
			current.Store(before)
			catchUp := func() error {
				if one.isAtOnce {
					t.Error("the node catches up, although no catalog can help")
				}
				if one.failure == nil {
					current.Store(after)
				}
				return one.failure
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := &tls.Config{
				Certificates: []tls.Certificate{certificate(t, "n1", &authority)}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots,
			}
			serveOn(t, tls.NewListener(ln, server), &fakeCluster{catchUp: catchUp}, func(c *Config) {
				c.Callers = lateDirectory{current: &current}
				accept := Method{Verb: GET, Needs: AnyCaller, Serve: func(*Request) *api.Problem { return nil }}
				c.Routes = []Route{{Name: "door", Path: "/v1/door", Methods: []Method{accept}}}
			})
			transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: one.certificates}}
			defer transport.CloseIdleConnections()
			var headers []string
			if one.token != "" {
				headers = []string{"Authorization", "Bearer " + one.token}
			}
			rs, body := sendTo(t, &http.Client{Transport: transport}, "GET", "https://"+ln.Addr().String()+"/v1/door", nil, headers...)
			if rs.StatusCode != one.status || !strings.Contains(body, one.detail) {
				t.Errorf("got %d %s, want %d and %q", rs.StatusCode, body, one.status, one.detail)
			}
		})
	}
}
