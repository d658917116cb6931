package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"lockstep/router"
	"lockstep/txlog"
	"lockstep/txlog/cert"
	"lockstep/txlog/peer"
)

// Security says how a node is known, and to whom it talks. Without certificates
// nothing is encrypted, and whoever reaches its addresses is believed.
type Security struct {
	// CACert is the file with the authorities whose certificates are taken from nodes
	// and clients; Cert and Key are the node's own. All three, or none.
	CACert, Cert, Key string
	// Revoked is the file with the authorities' lists of certificates that count no more;
	// empty: there are none.
	Revoked string
	// HTTPCert and HTTPKey are shown to clients in place of Cert and Key: a certificate
	// of a public authority, for example.
	HTTPCert, HTTPKey string
	// ClientCertAuth has clients show a certificate; without it they may.
	ClientCertAuth bool
	// Insecure allows addresses that others than this machine reach, although what
	// protects them is missing.
	Insecure bool
}

// on says whether there are certificates.
func (s *Security) on() bool { return s.Cert != "" }

func (s *Security) validate() error {
	given := 0
	for _, file := range []string{s.CACert, s.Cert, s.Key} {
		if file != "" {
			given++
		}
	}
	switch {
	case given != 0 && given != 3:
		return errors.New("cacert, cert and key go together: give all three, for nodes need to know each other; lockstep cert node makes them")
	case (s.HTTPCert == "") != (s.HTTPKey == ""):
		return errors.New("http_cert and http_key go together: give both, or neither")
	case s.HTTPCert != "" && !s.on():
		return errors.New("http_cert is given without cert: a node that has TLS for clients has it for other nodes too; lockstep cert node makes what is missing")
	case s.Revoked != "" && !s.on():
		return errors.New("crl is given without cert: a list of revoked certificates is for where there are certificates")
	case s.ClientCertAuth && !s.on():
		return errors.New("client_cert_auth is given without cert: clients can show certificates where there is TLS")
	}
	return nil
}

// protection is something that an address needs which others reach.
type protection struct {
	there  bool
	lack   string // what is so without it
	remedy string
}

// protections lists them all: what else is to guard such an address takes its place
// here.
func (c *Config) protections(host string) []protection {
	return []protection{{
		there: c.Security.on(),
		lack:  "nothing would be encrypted, and whoever reaches it could do anything",
		remedy: fmt.Sprintf("lockstep cert ca && lockstep cert node %s --host %s makes certificates; then add --cacert ca.crt --cert %s.crt --key %s.key",
			c.Name, host, c.Name, c.Name),
	}}
}

// reached tells whether other machines may reach an address.
func reached(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// validateExposure refuses addresses that others reach and that nothing protects.
func (c *Config) validateExposure() error {
	for _, a := range []listener{{"http", c.HTTP}, {"raft", c.Raft}, c.httpListener(), c.raftListener()} {
		if c.Security.Insecure || !reached(a.addr) {
			continue
		}
		host, _, _ := net.SplitHostPort(a.addr)
		if host == "" || net.ParseIP(host).IsUnspecified() {
			host = "HOST"
		}
		for _, p := range c.protections(host) {
			if !p.there {
				return fmt.Errorf("%s is %s, which other machines reach: %s. %s; --insecure does without, on a network that you trust", a.setting, a.addr, p.lack, p.remedy)
			}
		}
	}
	return nil
}

// certificates are what a node shows; without TLS there are none.
type certificates struct {
	nodes, clients *cert.Source
}

func (s *Security) open(name string) (c certificates, err error) {
	if !s.on() {
		return c, nil
	}
	files := cert.Files{CA: s.CACert, Cert: s.Cert, Key: s.Key, Revoked: s.Revoked}
	if c.nodes, err = cert.Open(files, cert.ForNode(name)); err != nil {
		return c, fmt.Errorf("read the node's certificate: %w", err)
	}
	c.clients = c.nodes
	if s.HTTPCert == "" {
		return c, nil
	}
	files.Cert, files.Key = s.HTTPCert, s.HTTPKey
	if c.clients, err = cert.Open(files, nil); err != nil {
		return c, fmt.Errorf("read the certificate for clients: %w", err)
	}
	return c, nil
}

// ends is when the first of them does; zero where there are none.
func (c *certificates) ends() (at time.Time) {
	if c.nodes == nil {
		return at
	}
	if at = c.nodes.Held().Ends; c.clients.Held().Ends.Before(at) {
		at = c.clients.Held().Ends
	}
	return at
}

// certLoop takes in certificates that were replaced, and warns before they end.
func (n *Node) certLoop() {
	tick := time.NewTicker(certEvery)
	defer tick.Stop()
	var warned time.Time
	for {
		if n.lookAtCertificates() {
			warned = time.Time{}
		}
		if at := n.certs.ends(); time.Until(at) < cert.Soon && time.Since(warned) > certWarnEvery {
			warned = time.Now()
			n.cfg.Log.Warn("the node's certificate ends soon: then no other node talks to it, and no client; lockstep cert node makes another, which is taken in without a restart", "ends", at)
		}
		select {
		case <-tick.C:
		case <-n.ctx.Done():
			return
		}
	}
}

// lookAtCertificates uses the certificates that were replaced, if any.
func (n *Node) lookAtCertificates() (replaced bool) {
	for _, s := range slices.Compact([]*cert.Source{n.certs.nodes, n.certs.clients}) {
		switch changed, err := s.Look(); {
		case err != nil:
			n.cfg.Log.Error("certificates", "error", err)
		case changed:
			n.cfg.Log.Info("certificates were replaced: new connections have the new ones", "of", s.Held().Whose.String(), "ends", s.Held().Ends)
			replaced = true
			n.peers.Recheck()
			n.server.Recheck()
		}
	}
	return replaced
}

// ReloadCertificates reads the certificates' files at once, which happens every second anyway. The
// error says why they can't be used; the node then keeps those that it has.
func (n *Node) ReloadCertificates() (replaced bool, err error) {
	if n.certs.nodes == nil {
		return false, nil
	}
	replaced = n.lookAtCertificates()
	return replaced, errors.Join(n.certs.nodes.Usable(), n.certs.clients.Usable())
}

// addCertificate says in a report when the node's certificate ends, and whether its files were rejected.
func (n *Node) addCertificate(r *nodeReport) {
	if at := n.certs.ends(); !at.IsZero() {
		at = at.UTC()
		r.Certificate = &router.CertificateStatus{Ends: at, Soon: time.Until(at) < cert.Soon}
		r.Certificate.Rejected = cmp.Or(n.certs.nodes.Rejected(), n.certs.clients.Rejected())
	}
}

// nameOf is what the certificate of a node has to name.
func (n *Node) nameOf(id uint64) (string, bool) {
	row, ok := n.catalog.Load().node(txlog.NodeID(id))
	return row.name, ok
}

// certifiedAs tells why a node that asks to join may not call itself what it does;
// empty: it may, by its certificate or for want of TLS. A member that passes a request
// on has asked this itself.
func (n *Node) certifiedAs(ctx context.Context, from uint64, ask *joinRequest) (refused string) {
	who, ok := peer.Certified(ctx)
	if !ok {
		return ""
	}
	if ask.Relayed {
		if _, member := n.nameOf(from); !member {
			return "only members pass on that a node wants to join"
		}
		return ""
	}
	if who.Name != ask.Name || ask.ID != txlog.NodeID(from).String() {
		return fmt.Sprintf("its certificate is that of %s, and it calls itself %s: lockstep cert node %s makes the right one", who, ask.Name, ask.Name)
	}
	return ""
}

// taskServer is where commands that this node runs find it, and the authority that
// they know it by.
func (c *Config) taskServer() (server, authority string) {
	if !c.Security.on() {
		return c.HTTP, ""
	}
	if c.Security.HTTPCert != "" {
		return "https://" + c.HTTP, ""
	}
	// A command has a working folder of its own.
	if authority, err := filepath.Abs(c.Security.CACert); err == nil {
		return "https://" + c.HTTP, authority
	}
	return "https://" + c.HTTP, c.Security.CACert
}
