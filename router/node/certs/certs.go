package certs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/router"
	"lockstep/router/node/config"
	"lockstep/router/node/monitor"
	"lockstep/txlog/cert"
)

// Certificates are what a node shows; without TLS there are none.
type Certificates struct {
	Nodes, Clients *cert.Source
}

func Open(s *config.Security, name string) (c Certificates, err error) {
	if !s.Enabled() {
		return c, nil
	}
	files := cert.Files{CA: s.CACert, Cert: s.Cert, Key: s.Key, Revoked: s.Revoked}
	if c.Nodes, err = cert.Open(files, cert.ForNode(name)); err != nil {
		return c, fmt.Errorf("read the node's certificate: %w", err)
	}
	c.Clients = c.Nodes
	if s.HTTPCert == "" {
		return c, nil
	}
	files.Cert, files.Key = s.HTTPCert, s.HTTPKey
	if c.Clients, err = cert.Open(files, nil); err != nil {
		return c, fmt.Errorf("read the certificate for clients: %w", err)
	}
	return c, nil
}

// Ends is when the first of them does; zero where there are none.
func (c *Certificates) Ends() (at time.Time) {
	if c.Nodes == nil {
		return at
	}
	if at = c.Nodes.Held().Ends; c.Clients.Held().Ends.Before(at) {
		at = c.Clients.Held().Ends
	}
	return at
}

// Run takes in certificates that were replaced, and warns before they end.
func (cw *Watcher) Run() {
	tick := time.NewTicker(certEvery)
	defer tick.Stop()
	var warned time.Time
	for {
		if cw.lookAtCertificates() {
			warned = time.Time{}
		}
		if at := cw.certs.Ends(); time.Until(at) < cert.Soon && time.Since(warned) > certWarnEvery {
			warned = time.Now()
			cw.Self.Log.Warn("the node's certificate ends soon: then no other node talks to it, and no client; lockstep cert node makes another, which is taken in without a restart", "ends", at)
		}
		select {
		case <-tick.C:
		case <-cw.Self.Ctx.Done():
			return
		}
	}
}

// lookAtCertificates uses the certificates that were replaced, if any.
func (cw *Watcher) lookAtCertificates() (replaced bool) {
	for _, s := range slices.Compact([]*cert.Source{cw.certs.Nodes, cw.certs.Clients}) {
		switch changed, err := s.Look(); {
		case err != nil:
			cw.Self.Log.Error("certificates", "error", err)
		case changed:
			cw.Self.Log.Info("certificates were replaced: new connections have the new ones", "of", s.Held().Whose.String(), "ends", s.Held().Ends)
			replaced = true
			cw.Hooks.CertificatesReplaced()
		}
	}
	return replaced
}

// ReloadCertificates reads the certificates' files at once, which happens every second anyway. The
// error says why they can't be used; the node then keeps those that it has.
func (cw *Watcher) ReloadCertificates() (replaced bool, err error) {
	if cw.certs.Nodes == nil {
		return false, nil
	}
	replaced = cw.lookAtCertificates()
	return replaced, errors.Join(cw.certs.Nodes.Usable(), cw.certs.Clients.Usable())
}

// AddToReport says in a report when the node's certificate ends, and whether its files were rejected.
func (cw *Watcher) AddToReport(r *monitor.NodeReport) {
	if at := cw.certs.Ends(); !at.IsZero() {
		at = at.UTC()
		r.Certificate = &router.CertificateStatus{Ends: at, Soon: time.Until(at) < cert.Soon}
		r.Certificate.Rejected = cmp.Or(cw.certs.Nodes.Rejected(), cw.certs.Clients.Rejected())
	}
}
