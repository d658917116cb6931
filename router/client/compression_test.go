package client_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/router/compress"
)

func forEachEncoding(t *testing.T, test func(t *testing.T, encoding string)) {
	for _, encoding := range []string{client.Gzip, client.Zstd} {
		t.Run(encoding, func(t *testing.T) { test(t, encoding) })
	}
}

// packing compresses a response as the request asks for.
func packing(w http.ResponseWriter, r *http.Request) *compress.Writer {
	encoding := compress.Negotiate(r.Header.Get("Accept-Encoding"))
	w.Header().Set("Content-Encoding", encoding.String())
	return new(compress.Coders).NewWriter(encoding, w)
}

func unpacking(name string, body io.Reader) io.Reader {
	encoding, _ := compress.Parse(name)
	return new(compress.Coders).NewReader(encoding, body)
}

var largeDocument = `{"procedure":"note","params":{"text":"` + strings.Repeat("la ", 1000) + `"}}`

func TestLargeBodiesAreCompressed(t *testing.T) {
	forEachEncoding(t, func(t *testing.T, encoding string) {
		n := newNode(t, func(n int, w http.ResponseWriter, r *http.Request) {
			if got, want := r.Header.Get("Content-Encoding"), []string{"", encoding, encoding}[n]; got != want {
				t.Errorf("request %d has the encoding %q, want %q", n, got, want)
			}
			z := packing(w, r)
			defer z.Finish()
			if n == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
				io.WriteString(z, `{"code":"no_quorum","outcome":"not_applied","retryable":true}`)
				return
			}
			io.WriteString(z, `{"status":"committed"}`)
		})
		c := newClient(t, client.Config{Compression: encoding}, n.URL)
		for _, doc := range []string{transfer, largeDocument} {
			if o, err := c.Transact(t.Context(), "bank", []byte(doc), ""); err != nil || !o.Committed() {
				t.Fatal(o, err)
			}
		}
		sent := n.requests()
		if sent[0].body != transfer {
			t.Errorf("the small body is %q", sent[0].body)
		}
		for _, s := range sent[1:] {
			doc, err := io.ReadAll(unpacking(encoding, strings.NewReader(s.body)))
			if err != nil || string(doc) != largeDocument || len(s.body) > len(doc)/10 {
				t.Errorf("%d bytes became %q: %v", len(s.body), doc, err)
			}
		}
	})
}

func TestCompressionIsOffByDefault(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Encoding")+r.Header.Get("Accept-Encoding") != "" {
			t.Errorf("the headers are %v", r.Header)
		}
		commit(w, "x")
	})
	if _, err := newClient(t, client.Config{}, n.URL).Transact(t.Context(), "bank", []byte(largeDocument), ""); err != nil {
		t.Error(err)
	}
}

func TestUnknownEncodingsAreErrors(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "br")
		commit(w, "x")
	})
	if _, err := client.New(client.Config{Servers: []string{n.URL}, Compression: "br"}); err == nil || !strings.Contains(err.Error(), "gzip or zstd") {
		t.Errorf("as an option: %v", err)
	}
	_, err := newClient(t, client.Config{}, n.URL).Transact(t.Context(), "bank", []byte(transfer), "")
	if resultOf(err).Outcome != client.Unknown || !strings.Contains(err.Error(), `"br"`) {
		t.Errorf("in an answer: %v", err)
	}
}

func TestLimitsApplyToTheDecompressedSize(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		z := packing(w, r)
		defer z.Finish()
		megabyte := bytes.Repeat([]byte(" "), 1<<20)
		for range 65 {
			z.Write(megabyte)
		}
	})
	c := newClient(t, client.Config{Compression: client.Zstd}, n.URL)
	if _, err := c.Status(t.Context()); !client.HasCode(err, "too_large") {
		t.Errorf("an answer: %v", err)
	}
	var last error
	for _, last = range c.Changes(t.Context(), "bank", client.ChangesOptions{}) {
	}
	if !client.HasCode(last, "too_large") {
		t.Errorf("a line of the feed: %v", last)
	}
}

// The connection breaks where the compressed data could also end.
func TestABrokenCompressedAnswerIsNotComplete(t *testing.T) {
	forEachEncoding(t, func(t *testing.T, encoding string) {
		n := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
			z := packing(w, r)
			io.WriteString(z, "the first part")
			z.Finish()
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		})
		text, err := newClient(t, client.Config{Compression: encoding}, n.URL).Fetch(t.Context(), n.URL, "/metrics")
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("got %q, %v", text, err)
		}
	})
}

// Each line is sent only after the answer to the previous one, so a buffer on the way would block.
func TestCompressedStreamsAreNotDelayed(t *testing.T) {
	forEachEncoding(t, func(t *testing.T, encoding string) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).EnableFullDuplex()
			if got := r.Header.Get("Content-Encoding"); got != encoding {
				t.Errorf("the stream has the encoding %q", got)
			}
			z := packing(w, r)
			defer z.Finish()
			for lines := bufio.NewScanner(unpacking(encoding, r.Body)); lines.Scan(); {
				var doc struct{ ID string }
				json.Unmarshal(lines.Bytes(), &doc)
				fmt.Fprintf(z, `{"id":%q,"status":"committed"}`+"\n", doc.ID)
				w.(http.Flusher).Flush()
			}
		}))
		defer server.Close()
		c := newClient(t, client.Config{Compression: encoding, OnRetry: func(_ string, err error) { t.Error(err) }}, server.URL)
		s := c.Stream(t.Context(), "bank", client.StreamOptions{})
		defer s.Close()
		for _, id := range []string{"a", "b", "c"} {
			if err := s.Send(fmt.Appendf(nil, `{"id":%q}`, id)); err != nil {
				t.Fatal(err)
			}
			if l, err := s.Recv(); err != nil || l.ID != id || !l.Outcome.Committed() {
				t.Fatal(l, err)
			}
		}
		s.CloseSend()
		if _, err := s.Recv(); err != io.EOF {
			t.Errorf("the stream ended with %v", err)
		}
	})
}
