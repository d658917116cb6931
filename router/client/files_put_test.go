package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"lockstep/router/client"
)

// filePart is the most that one request has.
const filePart = 8 << 20

func TestPutFileSendsItsOptions(t *testing.T) {
	g, content := &fileGroup{}, []byte("hello")
	info, err := g.files(t, client.Config{}, healthyFiles).Put(t.Context(), "a b/c?.txt", unseekable(content),
		client.PutFileOptions{Type: "text/plain", IfAbsent: true, Retain: time.Hour, SHA256: hashOf(content), Size: 5})
	if err != nil || info.Size != 5 || len(g.requests) != 1 {
		t.Fatalf("got %+v, %v after %d requests", info, err, len(g.requests))
	}
	r := g.requests[0]
	if r.URL.EscapedPath() != "/v1/groups/shop/files/a%20b/c%3F.txt" || r.URL.Query().Get("sha256") != hashOf(content) ||
		r.URL.Query().Get("retain") != "3600s" || r.Header.Get("Content-Type") != "text/plain" || r.Header.Get("If-None-Match") != "*" {
		t.Errorf("sent %s with %v", r.URL, r.Header)
	}
}

func TestPutFileAroundTheSizeOfAPart(t *testing.T) {
	for size, ranges := range map[int][]string{
		0: {""}, filePart: {""}, filePart + 1: {"bytes 0-8388607/*", "bytes 8388608-8388608/8388609"},
	} {
		g, content := &fileGroup{}, noise(size)
		var last client.FileProgress
		_, err := g.files(t, client.Config{}, healthyFiles).Put(t.Context(), "a", unseekable(content),
			client.PutFileOptions{Progress: func(p client.FileProgress) { last = p }})
		if got := g.headers("Content-Range"); err != nil || !slices.Equal(got, ranges) || last != (client.FileProgress{Bytes: int64(size)}) {
			t.Errorf("%d bytes: got %v with the ranges %q and the progress %+v", size, err, got, last)
		}
		g.want(t, content)
	}
}

func TestPutFileIsCompressed(t *testing.T) {
	g, content := &fileGroup{}, bytes.Repeat([]byte("line\n"), 1000)
	_, err := g.files(t, client.Config{Compression: client.Gzip}, healthyFiles).Put(t.Context(), "a", unseekable(content), client.PutFileOptions{})
	if got := g.headers("Content-Encoding"); err != nil || got[0] != "gzip" {
		t.Fatal(got, err)
	}
	g.want(t, content)
}

func TestPutFileSurvivesFaults(t *testing.T) {
	content := noise(filePart + 1000)
	hash := hashOf(content)
	for name, fault := range map[string]fileFault{
		"broken body": func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, 500), iotest.ErrReader(io.ErrUnexpectedEOF)))
			serve(w, r)
		},
		"lost answer": func(_ int, _ http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			serve(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		},
		"hanging node": func(_ int, _ http.ResponseWriter, r *http.Request, _ http.HandlerFunc) { hangUntilLeft(r) },
		"login page": func(_ int, w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
			io.WriteString(w, "<html>")
		},
	} {
		for at, part := range []string{"first", "last"} {
			t.Run(name+" in the "+part+" part", func(t *testing.T) {
				inFakeTime(t, func(t *testing.T) {
					g := &fileGroup{}
					files := g.files(t, client.Config{AttemptTimeout: 300 * time.Millisecond}, func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
						if n == at {
							fault(n, w, r, serve)
						} else {
							serve(w, r)
						}
					})
					if info, err := files.Put(t.Context(), "a", unseekable(content), client.PutFileOptions{}); err != nil || info.SHA256 != hash {
						t.Fatal(info, err)
					}
					g.want(t, content)
					if keys := slices.Compact(g.headers("Idempotency-Key")); len(keys) != 1 || keys[0] == "" {
						t.Errorf("the keys are %q", keys)
					}
				})
			})
		}
	}
}

func TestPutFileIsInDoubtOnlyAfterItsLastPart(t *testing.T) {
	for size, outcome := range map[int]string{10: client.Unknown, filePart + 1: client.NotApplied} {
		files := new(fileGroup).files(t, client.Config{}, func(n int, w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
			if n == 0 {
				panic(http.ErrAbortHandler)
			}
			refuse(w, client.Problem{Status: 403, Code: "forbidden", Outcome: client.NotApplied})
		})
		_, err := files.Put(t.Context(), "a", unseekable(noise(size)), client.PutFileOptions{})
		if wantFileError(t, err, "forbidden", outcome) == "" {
			t.Error("the error lacks the key")
		}
	}
}

func TestPutFileGivesUpWithoutProgress(t *testing.T) {
	files := new(fileGroup).files(t, client.Config{Timeout: 100 * time.Millisecond},
		func(_ int, _ http.ResponseWriter, r *http.Request, _ http.HandlerFunc) { hangUntilLeft(r) })
	_, err := files.Put(t.Context(), "a", strings.NewReader("x"), client.PutFileOptions{})
	wantFileError(t, err, "", client.Unknown)

	_, err = newClient(t, client.Config{DialPatience: time.Millisecond}, deadAddress(t)).Files("shop").Put(t.Context(), "a", strings.NewReader("x"), client.PutFileOptions{})
	wantFileError(t, err, "", client.NotApplied)
}

func TestPutFileContinuesOnlyTheSameContent(t *testing.T) {
	content := noise(1000)
	changed := append([]byte{^content[0]}, content[1:]...)
	for name, x := range map[string]struct {
		has, finished int
		content       []byte
		code          string
	}{
		"same":              {has: 600, content: content},
		"all has arrived":   {has: 1000, content: content},
		"finished":          {has: 1000, finished: 1, content: content},
		"changed":           {has: 600, content: changed, code: "checksum_mismatch"},
		"changed, arrived":  {has: 1000, content: changed, code: "checksum_mismatch"},
		"shorter":           {has: 600, content: content[:500], code: "upload_conflict"},
		"changed, finished": {has: 1000, finished: 1, content: changed, code: "idempotency_key_reused"},
	} {
		t.Run(name, func(t *testing.T) {
			g := &fileGroup{data: slices.Clone(content[:x.has]), finished: x.finished}
			_, err := g.files(t, client.Config{}, healthyFiles).Put(t.Context(), "a", unseekable(x.content), client.PutFileOptions{Key: "k"})
			if x.code != "" {
				wantFileError(t, err, x.code, client.NotApplied)
			} else if err != nil {
				t.Fatal(err)
			}
			if x.code != "" && x.finished == 0 {
				g.want(t, nil)
			} else {
				g.want(t, content)
			}
			if slices.Contains(g.headers("Content-Range"), "") {
				t.Error("the upload began again")
			}
		})
	}
}

func TestPutFileBeginsALostUploadAgainIfItCanSeek(t *testing.T) {
	content := noise(2*filePart + 1)
	put := func(in io.Reader) (*fileGroup, error) {
		g := &fileGroup{}
		_, err := g.files(t, client.Config{}, func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			if n == 1 {
				g.mu.Lock()
				g.data = nil
				g.mu.Unlock()
				panic(http.ErrAbortHandler)
			}
			serve(w, r)
		}).Put(t.Context(), "a", in, client.PutFileOptions{})
		return g, err
	}
	g, err := put(bytes.NewReader(content))
	if g.want(t, content); err != nil {
		t.Error(err)
	}
	g, err = put(unseekable(content))
	g.want(t, nil)
	wantFileError(t, err, "range_not_satisfiable", client.NotApplied)
	if !strings.Contains(err.Error(), "upload the file again") {
		t.Errorf("the error names no fix: %v", err)
	}
}

func TestPutFileSendsNothingOfWrongContent(t *testing.T) {
	g := &fileGroup{}
	files := g.files(t, client.Config{}, healthyFiles)
	for _, x := range []struct {
		path, code string
		o          client.PutFileOptions
	}{
		{"a", "checksum_mismatch", client.PutFileOptions{SHA256: hashOf(nil)}},
		{"a", "upload_conflict", client.PutFileOptions{Size: 2}},
		{"a", "upload_conflict", client.PutFileOptions{Size: 4}},
		{"a", "malformed", client.PutFileOptions{IfMatch: "abc"}},
		{"a/../b", "malformed", client.PutFileOptions{}},
		{"", "malformed", client.PutFileOptions{}},
	} {
		_, err := files.Put(t.Context(), x.path, strings.NewReader("abc"), x.o)
		wantFileError(t, err, x.code, client.NotApplied)
	}
	truncated := io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, err := files.Put(t.Context(), "a", truncated, client.PutFileOptions{}); !errors.Is(err, io.ErrUnexpectedEOF) || len(g.requests) > 0 {
		t.Errorf("got %v after %d requests", err, len(g.requests))
	}
}

func TestPutFileDoesNotWaitForASilentPipe(t *testing.T) {
	in, out := io.Pipe()
	defer out.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() { out.Write([]byte("x")); cancel() }()
	_, err := new(fileGroup).files(t, client.Config{}, healthyFiles).Put(ctx, "a", in, client.PutFileOptions{})
	if wantFileError(t, err, "", client.NotApplied); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
