package certs

import "lockstep/router/node/process"

// Watcher reloads a node's certificates when their files change.
type Watcher struct {
	Deps

	certs Certificates
}

// New returns a watcher of these certificates.
func New(d Deps, certs Certificates) *Watcher { return &Watcher{Deps: d, certs: certs} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self  *process.Process
	Hooks Hooks
}

// Hooks are the calls into parts above this one. The node connects them.
type Hooks interface {
	CertificatesReplaced()
}
