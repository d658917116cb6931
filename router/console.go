package router

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/console"
)

const consolePath = "/console/"

// consoleFile serves a file of the console. The files are the same for everyone and need no token.
// The page asks for one if the API requires it.
func (s *Server) consoleFile(rq *Request) *api.Problem {
	h := &rq.HTTP.Response.Header
	if !bytes.HasPrefix(rq.HTTP.URI().PathOriginal(), []byte(consolePath)) {
		h.Set(fasthttp.HeaderLocation, consolePath)
		rq.HTTP.SetStatusCode(fasthttp.StatusFound)
		return nil
	}
	f, ok := s.console.File(rq.Arg)
	if !ok {
		return &api.Problem{Code: "not_found", Detail: "the console has no such file"}
	}
	h.Set(fasthttp.HeaderETag, "W/"+f.ETag)        // weak, because the file may be compressed
	h.Set(fasthttp.HeaderCacheControl, "no-cache") // the page and its scripts must match after an upgrade
	h.Set(fasthttp.HeaderContentSecurityPolicy, console.Policy)
	h.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
	h.Set(fasthttp.HeaderReferrerPolicy, "no-referrer")
	if bytes.Contains(rq.HTTP.Request.Header.Peek(fasthttp.HeaderIfNoneMatch), []byte(f.ETag)) {
		h.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
		rq.HTTP.SetStatusCode(fasthttp.StatusNotModified)
		return nil
	}
	rq.HTTP.SetContentType(f.Type)
	rq.HTTP.SetBody(f.Body)
	return nil
}
