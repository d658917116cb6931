package router

import (
	"strconv"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// An era counts the failovers between sites. A request stays in the era in which it began, also at
// other nodes. A failover may have lost its earlier steps, so its later ones must not reach the new
// site. And a node that knows of a failover must not pass anything to one that still serves the old site.

// headerEra carries a request's era between nodes. It is ignored if a client sends it.
const headerEra = "Lockstep-Era"

// era returns the latest era that this node has heard of.
func (s *Server) era() uint64 {
	if s.cfg.Era == nil {
		return 0
	}
	return s.cfg.Era()
}

// passEra tells another node the request's era. It fails if that has ended, which the other node may not know yet.
func (rq *Request) passEra(h *fasthttp.RequestHeader) error {
	if p := rq.checkEra(); p != nil {
		return p
	}
	if h.Del(headerEra); rq.era > 0 {
		h.Set(headerEra, strconv.FormatUint(rq.era, 10))
	}
	return nil
}

// passedEra returns the era of a forwarded request.
func passedEra(h *fasthttp.RequestHeader) uint64 {
	text := h.Peek(headerEra)
	if text == nil {
		return 0
	}
	era, _ := strconv.ParseUint(string(text), 10, 64) // a node has written it
	return era
}

// checkEra refuses a request that began before a failover.
func (rq *Request) checkEra() *api.Problem {
	if rq.era >= rq.srv.era() {
		return nil
	}
	return &api.Problem{Code: "unavailable", Group: rq.Group, Detail: "the cluster has failed over to another site since the request began, and may lack its earlier parts: send it again"}
}
