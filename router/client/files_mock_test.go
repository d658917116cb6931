package client_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/client"
)

// fileGroup has one upload, as the nodes of a group share it.
type fileGroup struct {
	mu       sync.Mutex
	data     []byte
	finished int
	requests []*http.Request
}

// fileFault handles the n-th request of all nodes, from 0. serve is what a healthy node does.
type fileFault func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc)

func healthyFiles(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) { serve(w, r) }

// files starts two nodes.
func (g *fileGroup) files(t *testing.T, cfg client.Config, fault fileFault) *client.Files {
	t.Helper()
	var servers []string
	for range 2 {
		s := newServer(t, func(w http.ResponseWriter, r *http.Request) {
			g.mu.Lock()
			n := len(g.requests)
			g.requests = append(g.requests, r.Clone(r.Context()))
			g.mu.Unlock()
			fault(n, w, r, g.serve)
		})
		servers = append(servers, s.URL)
	}
	return newClient(t, cfg, servers...).Files("shop")
}

func (g *fileGroup) serve(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		w.Header().Set("ETag", `"`+hashOf(g.data)+`"`)
		w.Header().Set("Lockstep-File-Revision", "7")
		http.ServeContent(w, r, "a.pdf", time.Time{}, bytes.NewReader(g.data))
		return
	}
	if r.Method == http.MethodDelete { // the tests of cancelling have their own handler
		io.WriteString(w, `{"status":"absent"}`)
		return
	}
	var in io.Reader = r.Body
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" {
		in = unpacking(encoding, in)
	}
	body, broken := io.ReadAll(in)
	g.mu.Lock()
	defer g.mu.Unlock()
	part, first, size := r.Header.Get("Content-Range"), -1, -1
	if part == "" {
		first, size = 0, len(body)
	} else {
		fmt.Sscanf(part, "bytes %d-", &first)
		fmt.Sscan(part[strings.Index(part, "/")+1:], &size)
	}
	switch {
	case g.finished > 0 || first < 0:
	case first > len(g.data):
		refuse(w, client.Problem{Status: 416, Code: "range_not_satisfiable", Outcome: client.NotApplied})
		return
	default:
		g.data = append(g.data[:first], body...)
	}
	if broken != nil {
		panic(http.ErrAbortHandler)
	}
	if g.finished == 0 && size == len(g.data) {
		if want := r.URL.Query().Get("sha256"); want != "" && want != hashOf(g.data) {
			refuse(w, client.Problem{Status: 422, Code: "checksum_mismatch", Outcome: client.NotApplied, Revision: 7})
			return
		}
		g.finished++
	}
	if g.finished == 0 {
		w.WriteHeader(http.StatusAccepted)
		fmt.Fprintf(w, `{"status":"incomplete","received":%d}`, len(g.data))
		return
	}
	json.NewEncoder(w).Encode(client.FileInfo{Size: int64(len(g.data)), SHA256: hashOf(g.data), Revision: 7})
}

func (g *fileGroup) headers(name string) (values []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.requests {
		values = append(values, r.Header.Get(name))
	}
	return values
}

func (g *fileGroup) want(t *testing.T, content []byte) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if content == nil && g.finished != 0 || content != nil && (g.finished != 1 || !bytes.Equal(g.data, content)) {
		t.Errorf("the group has %d bytes and finished %d times, want a file of %d bytes (0: none)", len(g.data), g.finished, len(content))
	}
}

func hashOf(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func noise(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

// unseekable is content as a pipe has it.
func unseekable(data []byte) io.Reader { return struct{ io.Reader }{bytes.NewReader(data)} }

// hangUntilLeft reads a request and never answers.
func hangUntilLeft(r *http.Request) {
	io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// wantFileError checks the code, which is empty for *Unavailable, and the outcome. It returns the id.
func wantFileError(t *testing.T, err error, code, outcome string) string {
	t.Helper()
	var p *client.Problem
	var u *client.Unavailable
	switch {
	case errors.As(err, &u) && code == "" && u.Outcome == outcome:
		return u.ID
	case errors.As(err, &p) && p.Code == code && p.Outcome == outcome:
		return p.ID
	}
	t.Fatalf("got %#v (%v), want the code %q and the outcome %s", err, err, code, outcome)
	return ""
}
