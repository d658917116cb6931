package tasks

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// tunnelTo starts a proxy that wants the user me with the password hidden, and connects only to one address.
func tunnelTo(t *testing.T, address string) (host string, tunnels *atomic.Int64) {
	tunnels = new(atomic.Int64)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		if rq.Header.Get("Proxy-Authorization") != "Basic bWU6aGlkZGVu" || rq.Method != http.MethodConnect || rq.Host != address {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		far, err := net.Dial("tcp", address)
		if err != nil {
			t.Error(err)
			return
		}
		defer far.Close()
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		tunnels.Add(1)
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			defer near.Close()
			_, _ = io.Copy(near, far)
		}()
		_, _ = io.Copy(far, near)
	}))
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String(), tunnels
}

func TestATunnelReachesTheReceiverWithoutThePassword(t *testing.T) {
	receiver := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, rq *http.Request) {
		if got := rq.Header.Get("Proxy-Authorization"); got != "" {
			t.Errorf("the receiver got %q", got)
		}
	}))
	receiver.EnableHTTP2 = true
	receiver.StartTLS()
	defer receiver.Close()
	address := receiver.Listener.Addr().String()
	proxy, tunnels := tunnelTo(t, address)
	client := NewHTTPClient(Allow{Hosts: []string{address}, Proxy: "http://me:hidden@" + proxy}, 1)
	defer client.CloseIdleConnections()
	client.Transport.(*transport).TLSClientConfig = receiver.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	for range 2 {
		if resp, err := get(t.Context(), client, receiver.URL); err != nil || resp.StatusCode != http.StatusOK || resp.ProtoMajor != 2 {
			t.Fatalf("got %v, %v", resp, err)
		}
	}
	if tunnels.Load() != 1 {
		t.Errorf("the proxy made %d tunnels", tunnels.Load())
	}
}

// As a response of the receiver, it would fail each message in turn, and no other node would take over.
func TestAWrongPasswordIsTheProxysError(t *testing.T) {
	proxy, _ := tunnelTo(t, "")
	client := NewHTTPClient(Allow{Hosts: []string{proxy}, Proxy: "http://me:wrong@" + proxy}, 1)
	defer client.CloseIdleConnections()
	for _, scheme := range []string{"http", "https"} {
		_, err := get(t.Context(), client, scheme+"://"+proxy)
		if err == nil || !strings.Contains(err.Error(), "tasks.webhook_proxy answered 407") || strings.Contains(err.Error(), "wrong") {
			t.Errorf("%s: %v", scheme, err)
		}
	}
}

func TestAWildcardMatchesNoZoneOfAnAddress(t *testing.T) {
	a := Allow{Hosts: []string{"*.example.org"}}
	if address := "http://[2001:db8::1%25.example.org]/"; a.Host(address) == nil {
		t.Errorf("%s is allowed", address)
	}
}

func TestACommandReachesItsNodeWithoutAProxy(t *testing.T) {
	cfg := testConfig(Times{})
	cfg.Server = "https://n1.invalid:7400"
	r := runnerOf(t, cfg)
	for _, c := range []struct{ role, proxy, except, want string }{
		{"writer", "", "", ""}, {"writer", "HTTPS_PROXY", "", "n1.invalid"}, {"writer", "all_proxy", ".lan", ".lan,n1.invalid"},
		{"writer", "http_proxy", "*", "*"},
		{"", "HTTPS_PROXY", ".lan", ".lan"}, // a plain task keeps the node's variables
	} {
		for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"} {
			t.Setenv(name, "")
			t.Setenv(strings.ToLower(name), "")
		}
		if t.Setenv("no_proxy", c.except); c.proxy != "" {
			t.Setenv(c.proxy, "127.0.0.1:1")
		}
		got := ""
		for _, pair := range commandEnvironment(r.environment(&Held{Definition: &Definition{Role: c.role}}, Setup{})) {
			if hosts, ok := strings.CutPrefix(pair, "no_proxy="); ok {
				got = hosts
			}
		}
		if got != c.want {
			t.Errorf("%+v: no_proxy is %q", c, got)
		}
	}
}
