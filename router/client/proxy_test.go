package client_test

import (
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// behind returns a client that reaches a server with this scheme through a proxy with a password.
func behind(t *testing.T, proxy, scheme string, cfg client.Config) *client.Client {
	c := newClient(t, cfg, scheme+"://"+deadAddress(t))
	c.SetProxy(&url.URL{Scheme: "http", Host: proxy, User: url.UserPassword("ann", "hunter2")})
	return c
}

func wantProxyNamed(t *testing.T, err error, proxy string) {
	t.Helper()
	if err == nil || strings.Count(err.Error(), "through the proxy http://"+proxy) != 1 || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("want the proxy %s once, without its password: %v", proxy, err)
	}
}

// requestPaths has one call for each way in which the client sends requests.
var requestPaths = map[string]func(context.Context, *client.Client) error{
	"call": func(ctx context.Context, c *client.Client) error {
		_, err := c.Transact(ctx, "bank", []byte(transfer), "")
		return err
	},
	"download": func(ctx context.Context, c *client.Client) error {
		_, err := c.Fetch(ctx, c.Servers()[0], "/metrics")
		return err
	},
	"upload": func(ctx context.Context, c *client.Client) error {
		_, err := c.Restore(ctx, "bank", client.RestoreOptions{}, strings.NewReader("recording"))
		return err
	},
	"stream": func(ctx context.Context, c *client.Client) error {
		s := c.Stream(ctx, "bank", client.StreamOptions{})
		defer s.Close()
		if err := s.Send([]byte(transfer)); err != nil {
			return err
		}
		_, err := s.Recv()
		return err
	},
}

func TestRequestsGoThroughTheProxy(t *testing.T) {
	proxy := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if !r.URL.IsAbs() || r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("ann:hunter2")) {
			t.Errorf("the proxy got %s with %v", r.URL, r.Header)
		}
		refuse(w, client.Problem{Status: 422, Code: "invalid", Detail: "from the node", Outcome: client.NotApplied})
	})
	err := requestPaths["call"](t.Context(), behind(t, proxy.Listener.Addr().String(), "http", client.Config{}))
	if err == nil || err.Error() != "invalid: from the node" {
		t.Errorf("a node's own problem must stay unchanged: %v", err)
	}
}

func TestErrorsNameTheProxy(t *testing.T) {
	denying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // so it doesn't wait for the end of a stream
		http.Error(w, "<html>Who are you?</html>", http.StatusProxyAuthRequired)
	}))
	defer denying.Close()
	for _, failure := range []struct{ name, proxy, scheme, text, outcome string }{
		{"no proxy listens", deadAddress(t), "http", "refused", client.NotApplied},
		{"a refused tunnel", denying.Listener.Addr().String(), "https", "407", client.NotApplied},
		{"the proxy's page", denying.Listener.Addr().String(), "http", "Who are you?", client.Unknown},
	} {
		for path, send := range requestPaths {
			t.Run(failure.name+"/"+path, func(t *testing.T) {
				err := send(t.Context(), behind(t, failure.proxy, failure.scheme, client.Config{DialPatience: time.Nanosecond}))
				wantProxyNamed(t, err, failure.proxy)
				if err == nil || !strings.Contains(err.Error(), failure.text) {
					t.Errorf("want %q in: %v", failure.text, err)
				}
				if got := resultOf(err).Outcome; path != "download" && got != failure.outcome {
					t.Errorf("the outcome is %q, want %s", got, failure.outcome)
				}
			})
		}
	}
}

func TestBrokenStreamsNameTheProxy(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.NewResponseController(w).EnableFullDuplex()
		io.WriteString(w, "\n")
		w.(http.Flusher).Flush()
		if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
			conn.Close()
		}
	}))
	defer server.Close()
	proxy := server.Listener.Addr().String()

	recording, err := behind(t, proxy, "http", client.Config{}).Export(t.Context(), "bank", client.ExportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer recording.Close()
	_, err = io.ReadAll(recording)
	wantProxyNamed(t, err, proxy)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	retried := make(chan error, 1)
	c := behind(t, proxy, "http", client.Config{OnRetry: func(_ string, err error) {
		if ctx.Err() == nil {
			retried <- err
			cancel()
		}
	}})
	requestPaths["stream"](ctx, c)
	wantProxyNamed(t, wait.For(t, "a retry", retried), proxy)
}
