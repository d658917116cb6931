package router

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// maxListedVersions limits the versions in If-Match, which become an expression of a transaction.
const maxListedVersions = 32

// Headers that only some write requests support.
var (
	headerIfMatch           = []byte("If-Match")
	headerIfNoneMatch       = []byte("If-None-Match")
	headerIfUnmodifiedSince = []byte("If-Unmodified-Since")
	headerIdempotencyKey    = []byte("Idempotency-Key")

	// unsupportedHeaders would restrict a change, so ignoring them would be unsafe.
	unsupportedHeaders = [...][]byte{headerIfUnmodifiedSince, []byte("If-Modified-Since"), []byte("Content-Range")}
)

// conditions parses a write request's preconditions. Unsupported ones are refused, because the
// client doesn't want an unconditional change.
func (rq *Request) conditions() *api.Problem {
	h := &rq.HTTP.Request.Header
	verb := rq.method.Verb
	if verb.reads() || rq.has(ownConditions) {
		return nil
	}
	if rq.Forwarded {
		rq.unguard()
	}
	takes := rq.has(Conditional)
	refuse := func(name []byte, why string) *api.Problem {
		return &api.Problem{Code: "malformed", Detail: string(name) + ": " + why}
	}
	for _, name := range unsupportedHeaders {
		// If-Match overrides a date (RFC 9110, 13.1.4).
		if h.PeekCanonical(name) != nil && !(bytes.Equal(name, headerIfUnmodifiedSince) && h.PeekCanonical(headerIfMatch) != nil) {
			return refuse(name, "write requests don't support it; if GET returns an ETag, send that as If-Match")
		}
	}
	if verb == POST && !rq.has(Keyed|IgnoresKey) && h.PeekCanonical(headerIdempotencyKey) != nil {
		if rq.has(perLine) {
			return refuse(headerIdempotencyKey, `it names one transaction; give each line of a batch its own "key"`)
		}
		return refuse(headerIdempotencyKey, "it is for transactions; other requests have no recorded outcome")
	}
	match, none := h.PeekCanonical(headerIfMatch), h.PeekCanonical(headerIfNoneMatch)
	switch {
	case match == nil && none == nil:
		return nil
	case !takes && match != nil:
		return refuse(headerIfMatch, "this resource has no version")
	case !takes:
		return refuse(headerIfNoneMatch, "this resource has no version")
	case match != nil && none != nil:
		return refuse(headerIfNoneMatch, "give it or If-Match, not both")
	case none != nil:
		rq.Precondition.None = strings.TrimSpace(string(none)) == "*" && verb == PUT
		if !rq.Precondition.None {
			return refuse(headerIfNoneMatch, "only * is supported, and only with PUT: it creates a resource that doesn't exist yet")
		}
		return nil
	}
	return rq.ifMatch(entityTags(h, headerIfMatch))
}

// listMember finds the members of a list, whose quoted parts may have commas.
var listMember = regexp.MustCompile(`(?:"[^"]*"|[^,])+`)

// entityTags returns the members in all lines of a header, with their quotes.
func entityTags(h *fasthttp.RequestHeader, name []byte) (tags []string) {
	for _, line := range h.PeekAll(string(name)) {
		for _, member := range listMember.FindAllString(string(line), -1) {
			if tag := strings.TrimSpace(member); tag != "" {
				tags = append(tags, tag)
			}
		}
	}
	return tags
}

// ifMatch takes over the tags of If-Match. Weak ones and those of other resources never match.
func (rq *Request) ifMatch(tags []string) *api.Problem {
	if slices.Equal(tags, []string{"*"}) {
		rq.Precondition.Any = true
		return nil
	}
	var versions []uint64
	for _, tag := range tags {
		if version, err := strconv.ParseUint(strings.Trim(tag, `"`), 10, 63); err == nil && version > 0 {
			versions = append(versions, version)
		}
	}
	switch {
	case len(versions) == 0:
		return &api.Problem{Code: "changed", Detail: fmt.Sprintf("If-Match is no ETag of a %s; take it from GET, such as \"12\"", rq.route.Name)}
	case len(versions) > maxListedVersions:
		return api.Malformed(fasthttp.HeaderIfMatch, fmt.Sprintf("list at most %d ETags", maxListedVersions))
	}
	rq.Precondition.Version, rq.Precondition.Others = versions[0], append([]uint64(nil), versions[1:]...)
	return nil
}

// headerPassedMatch carries the client's If-Match while a forwarded request has an impossible
// version in If-Match.
const headerPassedMatch = "Lockstep-If-Match"

// guard keeps an older version from replacing a schema by mistake. That version ignores
// If-None-Match and the drops parameter, but refuses the impossible If-Match that is set here.
func (rq *Request) guard(h *fasthttp.RequestHeader) {
	h.Del(headerPassedMatch) // clients must not set it
	if rq.guarded() {
		h.Set(headerPassedMatch, strings.Join(entityTags(h, headerIfMatch), ", "))
		h.Del(fasthttp.HeaderIfMatch) // it may have several lines
		h.Set(fasthttp.HeaderIfMatch, `"0"`)
	}
}

func (rq *Request) guarded() bool {
	refuses := func(harm string) bool { return api.Consent(rq.Text(harm)) == api.ConsentRefuse }
	return rq.has(guardsSchema) && (rq.Precondition.None || refuses("drops") || refuses("breaks"))
}

// unguarded returns the problem to report if an older version refused a guarded request, or nil.
// The client's own If-Match can't be the cause, because this node has validated it.
func (rq *Request) unguarded(answer *fasthttp.Response) *api.Problem {
	if !rq.guarded() || !bytes.Contains(answer.Body(), []byte("If-Match is no ETag of a schema")) {
		return nil
	}
	return &api.Problem{Code: "not_implemented", Detail: "the nodes with the group's copies run an earlier version that supports neither " +
		"drops=refuse nor If-None-Match: upgrade them first, or skip the check (lockstep schema " +
		"apply --yes, which drops without asking)"}
}

// unguard restores the client's If-Match in a forwarded request.
func (rq *Request) unguard() {
	h := &rq.HTTP.Request.Header
	if was := h.Peek(headerPassedMatch); was != nil {
		match := string(was)
		h.Del(fasthttp.HeaderIfMatch)
		if match != "" {
			h.Set(fasthttp.HeaderIfMatch, match)
		}
	}
}
