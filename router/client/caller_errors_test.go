package client_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"lockstep/router/client"
)

// brokenErrors panic in Error or in Unwrap.
var brokenErrors = []error{(*pointerError)(nil), (*fs.PathError)(nil), fmt.Errorf("saving: %w", (*fs.PathError)(nil))}

type failingTransport struct{ err error }

func (f failingTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, f.err }

func TestACallersBrokenErrorIsReported(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) { commit(w, "a") })
	c := newClient(t, client.Config{}, n.URL)
	for name, call := range map[string]func(broken error) error{
		"content": func(broken error) error {
			_, err := c.Files("g").Put(t.Context(), "a", iotest.ErrReader(broken), client.PutFileOptions{})
			return err
		},
		"recording": func(broken error) error {
			_, err := c.Restore(t.Context(), "g", client.RestoreOptions{}, iotest.ErrReader(broken))
			return err
		},
		"transport": func(broken error) error {
			_, err := newClient(t, client.Config{Transport: failingTransport{broken}}, n.URL).Restore(t.Context(), "g", client.RestoreOptions{}, nil)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, broken := range brokenErrors {
				if err := call(broken); err == nil || errors.Is(err, io.EOF) || !strings.Contains(err.Error(), "nil pointer") {
					t.Errorf("%T: %v", broken, err)
				}
			}
			if err := call(fs.ErrPermission); !errors.Is(err, fs.ErrPermission) {
				t.Errorf("a sound error became %v", err)
			}
		})
	}
}

// An errgroup makes any error of the caller the cause of its context.
func TestABrokenErrorMayEndAContext(t *testing.T) {
	for name, call := range map[string]func(ctx context.Context, c *client.Client, end func()) error{
		"download": func(ctx context.Context, c *client.Client, end func()) error {
			file, err := c.Files("g").Get(ctx, "a", client.GetFileOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			end()
			_, err = io.ReadAll(file)
			return err
		},
		"stream": func(ctx context.Context, c *client.Client, end func()) error {
			s := c.Stream(ctx, "g", client.StreamOptions{})
			defer s.Close()
			for _, id := range []string{"a", "b"} {
				if err := s.Send(fmt.Appendf(nil, `{"id": %q, "procedure": "p"}`, id)); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := s.Recv(); err != nil {
				t.Fatal(err)
			}
			end()
			for {
				if _, err := s.Recv(); err != nil {
					return err
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				control := http.NewResponseController(w)
				_ = control.EnableFullDuplex()
				_, _ = bufio.NewReader(r.Body).ReadString('\n')
				w.Header().Set("ETag", `"`+hashOf(nil)+`"`)
				w.Header().Set("Content-Length", "1000")
				fmt.Fprintln(w, `{"line": 1, "id": "a", "status": "committed", "revision": 1}`)
				_ = control.Flush()
				hangUntilLeft(r)
			}))
			defer server.Close()
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			err := call(ctx, newClient(t, client.Config{}, server.URL), func() { cancel((*fs.PathError)(nil)) })
			if err == nil || errors.Is(err, io.EOF) {
				t.Errorf("the call ended with %v", err)
			}
		})
	}
}
