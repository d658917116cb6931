package router

import (
	"github.com/valyala/fasthttp"

	"lockstep/router/callers"
)

// headerRestores says that a write brings back lost data.
var headerRestores = []byte("Lockstep-Restores")

// restores reports whether a request may pass its group's quota. Only a caller who could raise the quota gets that.
// The writes of others count as usual, so that they can still restore into a group with room.
func (rq *Request) restores() bool {
	return string(rq.HTTP.Request.Header.PeekCanonical(headerRestores)) == "true" && rq.RulesQuotas()
}

// passRestores is for a request to another node that doesn't copy this one's headers.
func (rq *Request) passRestores(h *fasthttp.RequestHeader) {
	if rq.restores() {
		h.SetBytesK(headerRestores, "true")
	}
}

// RulesQuotas reports whether the caller may change a group's quota. That protects the other groups
// on its disks, so a role in the group is not enough.
func (rq *Request) RulesQuotas() bool { return rq.Require(callers.Operate, "") == nil }
