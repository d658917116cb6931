// Package certroutes takes lists of revoked certificates for all nodes.
package certroutes

import (
	"context"

	"lockstep/router"
	"lockstep/router/api"
)

// maxRequestBytes has room for the longest list that a node keeps, in JSON.
const maxRequestBytes = 2 << 20

// Revoker gives a list to all nodes.
type Revoker interface {
	Revoke(ctx context.Context, list string) (api.Revocation, error)
}

// Routes returns the routes. An operator may use them, because only the authority's key can sign a list.
func Routes(revoker Revoker) []router.Route {
	revoke := func(rq *router.Request) *api.Problem {
		var sent api.RevocationList
		if p := rq.DecodeOptional(&sent); p != nil {
			return p
		}
		ctx, cancel := rq.EarlyContext()
		defer cancel()
		return rq.Reply(revoker.Revoke(ctx, sent.List))
	}
	return []router.Route{{Name: "revocations", Path: "/v1/revocations", Methods: []router.Method{
		{Verb: router.POST, Needs: router.MayOperate, Body: maxRequestBytes, Serve: revoke},
	}}}
}
