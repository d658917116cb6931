package router

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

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
