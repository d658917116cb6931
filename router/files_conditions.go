package router

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/router/api"
)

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
