package router

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/file"
)

func fileHeaders(method string, lines ...string) *fasthttp.RequestHeader {
	h := &fasthttp.RequestHeader{}
	h.SetMethod(method)
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		h.Set(name, value)
	}
	return h
}

func sizedFile(size int64) *file.File {
	return &file.File{Stat: file.Stat{Content: file.Content{Size: size}}}
}

func TestFileBodyRanges(t *testing.T) {
	// A result has the first byte, the length, the total, and whether the upload begins.
	for header, want := range map[string]string{
		"bytes 0-4/5": "0 5 5 true", "bytes=3-4/*": "3 2 -1 false", "bytes */*": "0 0 -1 false", "bytes */7": "0 0 7 false", "bytes */0": "0 0 0 true",
		"bytes 0-5/5": "", "bytes 4-3/9": "", "bytes 0-/9": "", "bytes 0-4": "", "items 0-4/5": "", "": "", "bytes 0-9999999999999999999/*": "",
	} {
		r, p := parseBodyRange([]byte(header), -1)
		if got := fmt.Sprint(r.first, r.length, r.total, r.begins()); (p != nil) != (want == "") || p == nil && got != want {
			t.Errorf("%q: got %s and %v, want %q", header, got, p, want)
		}
	}
	if _, p := parseBodyRange([]byte("bytes 0-4/5"), 4); p == nil {
		t.Error("a body of another length is accepted")
	}
}

func TestFileRanges(t *testing.T) {
	const whole = "0 10 false"
	for header, want := range map[string]string{
		"bytes=0-0": "0 1 true", "Bytes=4-": "4 10 true", "bytes=-3": "7 10 true", "bytes=-30": "0 10 true", "bytes=-0": "10 10 true",
		"bytes=10-": "10 10 true", "bytes=2-99999999999999999999": "2 10 true", "bytes=-": whole, "bytes=5-4": whole, "bytes=0-1,3-4": whole, "": whole,
	} {
		if got := fmt.Sprint(wantedRange(fileHeaders("GET", "Range: "+header), sizedFile(10))); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}

func TestFileConditions(t *testing.T) {
	hash := file.Hash{1}
	for _, c := range []struct {
		method, header, code string
		want                 file.Condition
	}{
		{"PUT", "Content-Range: bytes */*", "", file.Condition{}},
		{"PUT", "If-None-Match: *", "", file.Condition{Absent: true}},
		{"PUT", "If-Match: *", "", file.Condition{Exists: true}},
		{"DELETE", "If-Match: " + fileTag(hash.String()), "", file.Condition{Exists: true, SHA256: hash}},
		{method: "PUT", header: "If-Match: " + fileTag(file.Hash{}.String()), code: "changed"},
		{method: "PUT", header: `If-Match: "7"`, code: "changed"},
		{method: "PUT", header: "If-None-Match: " + fileTag(hash.String()), code: "malformed"},
		{method: "DELETE", header: "If-None-Match: *", code: "malformed"},
		{method: "PUT", header: "If-Modified-Since: now", code: "malformed"},
		{method: "DELETE", header: "If-Unmodified-Since: now", code: "malformed"},
		{method: "DELETE", header: "Content-Range: bytes */*", code: "malformed"},
	} {
		if got, p := fileCondition(fileHeaders(c.method, c.header)); p == nil && (c.code != "" || got.only != c.want) || p != nil && p.Code != c.code {
			t.Errorf("%+v: got %+v and %v", c, got, p)
		}
	}
}

// Whatever a header says, a range lies within its file and a condition is never dropped.
func FuzzFileHeaders(f *testing.F) {
	for _, seed := range []string{"bytes 0-4/5", "bytes */*", "bytes=-3", "bytes=9-99999999999999999999", `W/"a", *`} {
		f.Add(seed, uint32(10))
	}
	f.Fuzz(func(t *testing.T, text string, size uint32) {
		if r, p := parseBodyRange([]byte(text), -1); p == nil && (r.first < 0 || r.length < 0 || r.total >= 0 && r.first+r.length > r.total) {
			t.Errorf("the body is %+v", r)
		}
		if first, end, _ := wantedRange(fileHeaders("GET", "Range: "+text), sizedFile(int64(size))); first < 0 || end > int64(size) {
			t.Errorf("the range is from %d to %d", first, end)
		}
		if test, p := fileCondition(fileHeaders("PUT", "If-Match: "+text)); p == nil && text != "" && !test.only.Exists {
			t.Error("the condition is dropped")
		}
	})
}

func TestFilePiecesPauseForTransactions(t *testing.T) {
	start := time.Unix(1000, 0)
	for _, c := range []struct {
		revision   uint64 // a second after revision 100
		writes     int64
		took, want time.Duration
	}{
		{101, 1, time.Millisecond, 0},
		{600, 500, time.Millisecond, 0}, // pieces from other nodes
		{50, 1, time.Millisecond, 0},    // an earlier outcome
		{101 + busyGroupRate/2, 1, 2 * time.Millisecond, piecePauseFactor * time.Millisecond},
		{101 + 9*busyGroupRate, 1, time.Millisecond, piecePauseFactor * time.Millisecond},
		{101 + busyGroupRate, 1, time.Second, maxPiecePause},
	} {
		pp, ended := piecePacer{revision: 100, ended: start}, start.Add(time.Second)
		if pp.note(c.revision, c.writes, ended.Add(-c.took), ended); pp.pause != c.want {
			t.Errorf("%+v: the pause is %v", c, pp.pause)
		}
	}
}

func TestFileHashesOfRequests(t *testing.T) {
	const one, two = "sha-256=:AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:", "sha-256=:AgAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:"
	hash := file.Hash{1}
	for _, c := range []struct {
		query, header string
		whole, valid  bool
	}{
		{"sha256=" + hash.String(), "Repr-Digest: " + one, false, true},
		{"", "Repr-Digest: sha-512=:AAAA:, " + one, false, true},
		{"", "Content-Digest: " + one, true, true},
		{"", "Content-Digest: " + one, false, false},
		{"sha256=" + hash.String(), "Repr-Digest: " + two, true, false},
		{"sha256=01", "Accept: */*", true, false},
		{"", "Repr-Digest: sha-512=:AAAA:", true, false},
		{"", "Digest: " + one, true, false},
	} {
		rq := &Request{HTTP: &fasthttp.RequestCtx{}}
		fileHeaders("PUT", c.header).CopyTo(&rq.HTTP.Request.Header)
		rq.HTTP.Request.SetRequestURI("/?" + c.query)
		if got, p := expectedHash(rq, c.whole); (p == nil) != c.valid || c.valid && got != hash {
			t.Errorf("%+v: got %s and %v", c, got, p)
		}
	}
}
