package client_test

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
)

// setEnvironment sets these variables, without their prefix, and empties the client's others.
func setEnvironment(t *testing.T, values map[string]string) {
	for _, name := range []string{"SERVER", "GROUP", "TOKEN", "TOKEN_FILE", "CACERT", "CERT", "KEY"} {
		t.Setenv("LOCKSTEP_"+name, values[name])
	}
}

func TestATaskConnectsFromItsEnvironment(t *testing.T) {
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization") + " " + r.URL.Path; got != "Bearer secret /v1/groups/bank/transactions" {
			t.Errorf("the node got %s", got)
		}
		commit(w, r.Header.Get("Idempotency-Key"))
	})
	plain, secure := newServer(t, serve), httptest.NewTLSServer(serve)
	defer secure.Close()
	authority := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for server, authority := range map[string]string{plain.Listener.Addr().String(): "", secure.URL: authority, secure.Listener.Addr().String() + ", ": authority} {
		setEnvironment(t, map[string]string{"SERVER": server, "GROUP": "bank", "TOKEN": "secret", "CACERT": authority})
		c, group, err := client.FromEnvironment()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Transact(t.Context(), group, []byte(transfer), ""); err != nil {
			t.Errorf("%s: %v", server, err)
		}
		c.Close()
	}
}

func TestPEMFilesMayComeFromAnyEditor(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	blocks := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	for name, content := range map[string]string{
		"Latin-1":            "Issuer: M\xfcller\n" + blocks,
		"a mark":             "\ufeff" + blocks,
		"a mark and Latin-1": "\ufeff" + blocks + "Issuer: M\xfcller\n",
		"UTF-16":             "\xff\xfe" + strings.Join(strings.Split(blocks, ""), "\x00") + "\x00",
	} {
		file := filepath.Join(t.TempDir(), "all.pem")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		setEnvironment(t, map[string]string{"SERVER": server.URL, "CACERT": file, "CERT": file, "KEY": file})
		cfg, err := client.ConfigFromEnvironment()
		if err == nil {
			_, err = server.Certificate().Verify(x509.VerifyOptions{Roots: cfg.TLS.RootCAs})
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAWrongEnvironmentNamesItsVariable(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for _, wrong := range [][2]string{{"SERVER", ""}, {"SERVER", "ftp://a"}, {"TOKEN_FILE", missing}, {"CACERT", missing}, {"CACERT", "doc.go"}, {"CERT", "doc.go"}} {
		values := map[string]string{"SERVER": "127.0.0.1:1"}
		values[wrong[0]] = wrong[1]
		setEnvironment(t, values)
		if _, _, err := client.FromEnvironment(); err == nil || !strings.Contains(err.Error(), "LOCKSTEP_"+wrong[0]) {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}

var fenced = client.Problem{Status: http.StatusConflict, Code: "fenced", Outcome: client.NotApplied}

// The other messages of the batch belong to the successor, and so does the one in progress.
func TestAFencedWorkerStopsAtOnce(t *testing.T) {
	for _, refused := range []string{"extend", "retry"} {
		inFakeTime(t, func(t *testing.T) {
			n := newNode(t, func(n int, w http.ResponseWriter, r *http.Request) {
				switch {
				case n == 0:
					fmt.Fprint(w, `{"lease":"1h","messages":[{"id":"a","receipt":"a"},{"id":"b","receipt":"b"}]}`)
				case path.Base(r.URL.Path) == "c":
					fmt.Fprint(w, `{"mode":"shared"}`)
				default:
					refuse(w, fenced)
				}
			})
			var handled, reported atomic.Int32
			o := client.WorkOptions{Batch: 2, OnError: func(error) { reported.Add(1) }}
			err := newClient(t, client.Config{}, n.URL).Topic("g", "t").Consumer("c").Work(t.Context(), o, func(ctx context.Context, _ *client.Delivery) error {
				if handled.Add(1); refused == "retry" {
					return os.ErrInvalid
				}
				if <-ctx.Done(); !client.IsFenced(context.Cause(ctx)) {
					t.Errorf("the handler was stopped by %v", context.Cause(ctx))
				}
				return ctx.Err()
			})
			if !client.IsFenced(err) || handled.Load() != 1 || reported.Load() > 1 {
				t.Errorf("%s: %v, after %d messages and %d other errors", refused, err, handled.Load(), reported.Load())
			}
		})
	}
}

// Its expect_task step may be about any task, so the worker itself may still work.
func TestAHandlersFencedErrorIsAnOrdinaryFailure(t *testing.T) {
	n, c := queueNode(t, client.Shared, "1h", nil)
	workOneBatch(t, n, c, 0, func(context.Context) error { return &fenced }, "ack{[a]}", "retry{[b],after:120s,reason:fenced}", "ack{[c]}")
}

func TestHoldEndsIfItsCallerIsFenced(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			if refuse(w, fenced); n > 0 {
				t.Error("it has asked again")
			}
		})
		if err := newClient(t, client.Config{}, n.URL).Hold(t.Context(), client.HoldOptions{Task: "t", Node: "n1"}, nil); !client.IsFenced(err) {
			t.Error(err)
		}
	})
}
