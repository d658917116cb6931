package client_test

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
)

// limitedTo refuses longer bodies as a caller's max_bytes does. members are added to the refusal.
func limitedTo(most int64, members string, refusals *atomic.Int32) fileFault {
	return func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if r.ContentLength <= most {
			serve(w, r)
			return
		}
		refusals.Add(1)
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		fmt.Fprintf(w, `{"status":413,"code":"too_large","outcome":"not_applied","retryable":false%s}`, members)
	}
}

func TestPutFitsTheCallersLimit(t *testing.T) {
	content := noise(300_000)
	for members, want := range map[string]int32{`,"limit":"max_bytes","max_bytes":50000`: 1, `,"limit":"max_bytes"`: 3} {
		var g fileGroup
		var refusals atomic.Int32
		files := g.files(t, client.Config{}, limitedTo(50_000, members, &refusals))
		if _, err := files.Put(t.Context(), "a", unseekable(content), client.PutFileOptions{}); err != nil || refusals.Load() != want {
			t.Errorf("with %s: %v after %d refusals, want %d", members, err, refusals.Load(), want)
		}
		g.want(t, content)
	}
}

func TestPutStopsIfSmallerPartsCantHelp(t *testing.T) {
	for members, want := range map[string]int32{"": 1, `,"limit":"max_bytes"`: 3, `,"limit":"max_bytes","max_bytes":4`: 1} {
		var g fileGroup
		var refusals atomic.Int32
		_, err := g.files(t, client.Config{}, limitedTo(0, members, &refusals)).Put(t.Context(), "a", unseekable(noise(4)), client.PutFileOptions{})
		if wantFileError(t, err, "too_large", client.NotApplied); refusals.Load() != want {
			t.Errorf("with %s: %d refusals, want %d", members, refusals.Load(), want)
		}
	}
}
