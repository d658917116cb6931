package router

import (
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// brokenRequest responds to input that can't be read as HTTP.
func (s *Server) brokenRequest(ctx *fasthttp.RequestCtx, err error) {
	if _, bare := err.(net.Error); bare { // fasthttp wraps errors that occur inside the headers
		// No request arrived, so close without a response. Browsers and proxies open connections in
		// advance, and would mistake it for the response to their next request. A client that sends
		// no body after 100 Continue looks the same.
		_ = ctx.Conn().SetWriteDeadline(time.Unix(1, 0))
		return
	}
	p := &api.Problem{Code: "malformed", Detail: "this is not a valid HTTP request"}
	var small *fasthttp.ErrSmallBuffer
	switch {
	case errors.As(err, &small):
		p = &api.Problem{Code: "header_too_large", Detail: "the request headers are over " + strconv.Itoa(s.cfg.HeaderBytes) + " bytes"}
	case isTimeout(err):
		p = &api.Problem{Code: "deadline_exceeded", Detail: "the request did not arrive in time"}
	}
	setLinger(ctx.Conn(), !isTimeout(err)) // a slow client has had its time
	rq := s.newRequest(ctx, ctx.Time())
	s.refuse(rq, p)
	s.complete(rq)
	rq.route.series.observe(ctx.Response.StatusCode(), 0)
}
