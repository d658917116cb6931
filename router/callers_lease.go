package router

import (
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// Lease is implemented by Callers whose rights come from other nodes, and so can be outdated.
type Lease interface {
	// Settled is closed once the node knows what was revoked while it was away, or has stopped waiting for that.
	Settled() <-chan struct{}
	// Vouch refuses access to a group's data if the node may have missed revocations for too long. It doesn't block.
	Vouch(group string) *api.Problem
}

// awaitSettled holds a request back while a node that has just started looks for revocations.
func (s *Server) awaitSettled(rq *Request) *api.Problem {
	lease, ok := s.cfg.Callers.(Lease)
	if !ok {
		return nil
	}
	select {
	case <-lease.Settled():
		return nil
	default:
	}
	select {
	case <-lease.Settled():
		return s.checkCertificate(rq)
	case <-time.After(time.Until(rq.due())):
		return &api.Problem{Code: "starting", Detail: "this node has just started, and doesn't know yet which tokens and certificates are revoked"}
	}
}

// checkCertificate refuses a request whose certificate was revoked while it waited. Closing its connection doesn't end it.
func (s *Server) checkCertificate(rq *Request) *api.Problem {
	state := rq.HTTP.TLSConnectionState()
	if state == nil || s.cfg.TLS == nil {
		return nil
	}
	if verify := s.cfg.TLS().VerifyConnection; verify != nil {
		if err := verify(*state); err != nil {
			return api.Unauthenticated(err.Error())
		}
	}
	return nil
}

// outageRoutes are the routes without a group that show only the cluster's condition. Operators need them most during an outage.
var outageRoutes = []string{
	"auth", "backup_verify", "backups", "cluster_backup", "cluster_restore", "format", "groups", "log_ends",
	"metrics", "moves", "node", "nodes", "openapi", "site_failover", "sites", "status",
}

// needsLease reports whether a caller that can be revoked asks for data. A recovery needs the other requests.
func (rq *Request) needsLease() bool {
	if rq.Caller == nil || rq.Caller.IsRecovery() {
		return false
	}
	if rq.Group == "" { // a change needs the catalog's majority anyway
		return rq.reads() && !slices.Contains(outageRoutes, rq.route.Name)
	}
	asksGroup := rq.route.Where != AnyNode // the plan of a recovery only names one
	needs := rq.method.Needs
	return asksGroup && (needs == AnyCaller || needs == MayAdminister && rq.reads())
}

// leaseGroup returns the group whose majority can confirm the caller's rights, or "". Routes of tasks have it as a parameter.
func (rq *Request) leaseGroup() string {
	if rq.Group != "" {
		return rq.Group
	}
	return rq.Text("group")
}

// checkLease refuses access to a group's data once the node's lease has ended. An open cluster needs none.
func (s *Server) checkLease(d *callers.Directory, group string) *api.Problem {
	lease, ok := s.cfg.Callers.(Lease)
	if !ok || !d.On {
		return nil
	}
	return lease.Vouch(group)
}

// recheckCaller refuses a caller whose revocation the node has learned of since the request arrived.
func (s *Server) recheckCaller(rq *Request) *api.Problem {
	if p := s.checkCertificate(rq); p != nil {
		return p
	}
	g := s.grantOf(rq)
	g.holder = nil // the handler decides about a task's former holder
	return g.check()
}
