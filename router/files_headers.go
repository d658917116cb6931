package router

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/router/api"
)

func fileTag(sha256 string) string { return `"` + sha256 + `"` }

func parseHash(raw []byte, err error) (h file.Hash, ok bool) {
	if err != nil || len(raw) != len(h) {
		return h, false
	}
	return file.Hash(raw), file.Hash(raw) != h // zeros would mean that there is no hash
}

// bodyRange is the part of a file that a PUT has.
type bodyRange struct {
	first  int64
	length int64 // -1: up to the end of the body
	total  int64 // -1: unknown
	// given means that the request has a Content-Range, and asks that this names no bytes.
	given, asks bool
}

// begins reports whether the request starts its upload from the beginning.
func (r bodyRange) begins() bool { return r.first == 0 && (!r.asks || r.total == 0) }

var contentRange = regexp.MustCompile(`^bytes[ =](?:\*|(\d{1,18})-(\d{1,18}))/(\*|\d{1,18})$`)

// parseBodyRange reads Content-Range. length is that of the plain body, or -1.
func parseBodyRange(header []byte, length int64) (bodyRange, *api.Problem) {
	if header == nil {
		return bodyRange{length: length, total: length}, nil
	}
	m := contentRange.FindStringSubmatch(strings.TrimSpace(string(header)))
	if m == nil {
		return bodyRange{}, api.Malformed(fasthttp.HeaderContentRange,
			"write bytes FIRST-LAST/SIZE, with * for a size that is not known yet; bytes */* asks how much has arrived")
	}
	r := bodyRange{given: true, asks: m[1] == "", total: -1}
	if m[3] != "*" {
		r.total, _ = strconv.ParseInt(m[3], 10, 64)
	}
	if !r.asks {
		last, _ := strconv.ParseInt(m[2], 10, 64)
		r.first, _ = strconv.ParseInt(m[1], 10, 64)
		if r.length = last - r.first + 1; r.length < 1 || r.total >= 0 && last >= r.total {
			return r, api.Malformed(fasthttp.HeaderContentRange, "FIRST and LAST count from 0, so LAST is at least FIRST and less than SIZE")
		}
	}
	if length >= 0 && length != r.length {
		return r, api.Malformed(fasthttp.HeaderContentRange, "it names "+strconv.FormatInt(r.length, 10)+" bytes, but the body has "+strconv.FormatInt(length, 10))
	}
	return r, nil
}

var singleRange = regexp.MustCompile(`^(?i:bytes)=\s*(\d*)-(\d*)\s*$`)

// wantedRange returns the bytes that a GET asks for; first is at least size if there are none.
// RFC 9110 lets a server answer with the whole file instead of several ranges or an invalid one.
func wantedRange(h *fasthttp.RequestHeader, f *file.File) (first, end int64, partial bool) {
	m := singleRange.FindSubmatch(h.Peek(fasthttp.HeaderRange))
	if tag := h.Peek(fasthttp.HeaderIfRange); m == nil || len(m[1])+len(m[2]) == 0 || tag != nil && string(tag) != fileTag(f.SHA256.String()) {
		return 0, f.Size, false
	}
	first, _ = strconv.ParseInt(string(m[1]), 10, 64) // a number that is too large becomes the largest
	last, _ := strconv.ParseInt(string(m[2]), 10, 64)
	switch {
	case len(m[1]) == 0:
		return max(0, f.Size-last), f.Size, true
	case len(m[2]) == 0:
		return first, f.Size, true
	case last < first:
		return 0, f.Size, false
	}
	return first, min(last, f.Size-1) + 1, true
}

// fileTest is the precondition of a change. The log compares a file with one hash. So a list of
// tags or a date is tested against the present file, and the change then depends on that content.
type fileTest struct {
	// only goes into the log. With hashes or a date, it does so if the test fails: the log then
	// refuses the change, unless it is a retry of one that has an outcome.
	only   file.Condition
	hashes []file.Hash // of a list of several tags
	since  *time.Time
}

// fileCondition parses the preconditions of a change.
func fileCondition(h *fasthttp.RequestHeader) (t fileTest, p *api.Problem) {
	if h.Peek(fasthttp.HeaderIfModifiedSince) != nil {
		return t, api.Malformed(fasthttp.HeaderIfModifiedSince, "changes of files don't support it; send the file's ETag as If-Match")
	}
	if h.Peek(fasthttp.HeaderContentRange) != nil && verbOf(h) != PUT {
		return t, api.Malformed(fasthttp.HeaderContentRange, "a file is removed as a whole")
	}
	match, none := h.PeekCanonical(headerIfMatch), h.PeekCanonical(headerIfNoneMatch)
	t.only.Exists, t.only.Absent = match != nil, none != nil
	switch date := h.PeekCanonical(headerIfUnmodifiedSince); {
	case t.only.Absent && (t.only.Exists || strings.TrimSpace(string(none)) != "*" || verbOf(h) != PUT):
		return t, api.Malformed(fasthttp.HeaderIfNoneMatch, "only * is supported, with PUT and without If-Match: it creates a file that doesn't exist yet")
	case t.only.Exists: // it overrides a date (RFC 9110, 13.1.4)
		p = t.readTags(entityTags(h, headerIfMatch))
	case date != nil && !t.only.Absent:
		p = t.readDate(string(date))
	}
	return t, p
}

func (t *fileTest) readTags(tags []string) *api.Problem {
	if slices.Equal(tags, []string{"*"}) {
		return nil
	}
	var hashes []file.Hash
	for _, tag := range tags {
		if hash, ok := parseHash(hex.DecodeString(strings.Trim(tag, `"`))); ok {
			hashes = append(hashes, hash)
		}
	}
	switch len(hashes) {
	case 0:
		return &api.Problem{Code: file.CodeChanged, Detail: "If-Match has no ETag of a file; that is its SHA-256, in quotes"}
	case 1:
		t.only.SHA256 = hashes[0]
	default:
		t.hashes, t.only = hashes, neverMet(hashes)
	}
	return nil
}

// readDate refuses what is no date. RFC 9110 ignores it, but the client wants no unconditional change.
func (t *fileTest) readDate(text string) *api.Problem {
	since, err := http.ParseTime(text)
	if err != nil {
		return api.Malformed(fasthttp.HeaderIfUnmodifiedSince, "write a date as in Last-Modified, or send the file's ETag as If-Match")
	}
	t.since, t.only = &since, neverMet(since.Unix())
	return nil
}

// neverMet returns a condition that no file meets, and that stands for a test in fingerprints.
func neverMet(test any) file.Condition {
	hash := sha256.Sum256(fmt.Append(nil, test))
	hash[0]++ // nobody knows a content with this hash
	return file.Condition{Exists: true, SHA256: hash}
}

// resolve returns the condition for the log. take is how the request reads the file.
func (t *fileTest) resolve(take func(*fileStep) (stepResult, *api.Problem)) (file.Condition, *api.Problem) {
	if t.hashes == nil && t.since == nil {
		return t.only, nil
	}
	found, p := take(&fileStep{Kind: stepStat, Level: "linearizable"})
	switch f := found.File; {
	case p != nil && p.Code == access.Code: // the log refuses it too, or has an earlier outcome
	case p != nil:
		return t.only, p
	case f == nil && t.since != nil:
		return file.Condition{Absent: true}, nil
	case f != nil && (slices.Contains(t.hashes, f.SHA256) || t.since != nil && !modifiedSince(f, *t.since)):
		return file.Condition{Exists: true, SHA256: f.SHA256}, nil
	}
	return t.only, nil
}

// modifiedSince compares whole seconds, as Last-Modified has them.
func modifiedSince(f *file.File, t time.Time) bool { return f.ModifiedMillis/1000 > t.Unix() }

// hasTag reports whether a list of ETags names a file. Proxies make ETags weak when they compress.
func hasTag(tags []string, f *file.File) bool {
	return slices.ContainsFunc(tags, func(tag string) bool {
		return tag == "*" || strings.Trim(strings.TrimPrefix(tag, "W/"), `"`) == f.SHA256.String()
	})
}

// checkUnchanged tests the preconditions of a download, in the order of RFC 9110, 13.2.2.
func checkUnchanged(h *fasthttp.RequestHeader, f *file.File) *api.Problem {
	var changed bool
	if h.PeekCanonical(headerIfMatch) != nil {
		changed = !hasTag(entityTags(h, headerIfMatch), f)
	} else if date := h.PeekCanonical(headerIfUnmodifiedSince); date != nil {
		since, err := http.ParseTime(string(date))
		changed = err == nil && modifiedSince(f, since)
	}
	if changed {
		return &api.Problem{Code: file.CodeChanged, Detail: "the file has changed: its SHA-256 is " + f.SHA256.String()}
	}
	return nil
}
