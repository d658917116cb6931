package config

import (
	"errors"
	"fmt"
	"net"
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

// Enabled says whether there are certificates.
func (s *Security) Enabled() bool { return s.Cert != "" }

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
	case s.HTTPCert != "" && !s.Enabled():
		return errors.New("http_cert is given without cert: a node that has TLS for clients has it for other nodes too; lockstep cert node makes what is missing")
	case s.Revoked != "" && !s.Enabled():
		return errors.New("crl is given without cert: a list of revoked certificates is for where there are certificates")
	case s.ClientCertAuth && !s.Enabled():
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
		there: c.Security.Enabled(),
		lack:  "nothing would be encrypted, and whoever reaches it could do anything",
		remedy: fmt.Sprintf("lockstep cert ca && lockstep cert node %s --host %s makes certificates; then add --cacert ca.crt --cert %s.crt --key %s.key",
			c.Name, host, c.Name, c.Name),
	}}
}

// Exposed tells whether other machines may reach an address.
func Exposed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// validateExposure refuses addresses that others reach and that nothing protects.
func (c *Config) validateExposure() error {
	for _, a := range []Listener{{"http", c.HTTP}, {"raft", c.Raft}, c.HTTPListener(), c.RaftListener()} {
		if c.Security.Insecure || !Exposed(a.Addr) {
			continue
		}
		host, _, _ := net.SplitHostPort(a.Addr)
		if host == "" || net.ParseIP(host).IsUnspecified() {
			host = "HOST"
		}
		for _, p := range c.protections(host) {
			if !p.there {
				return fmt.Errorf("%s is %s, which other machines reach: %s. %s; --insecure does without, on a network that you trust", a.Setting, a.Addr, p.lack, p.remedy)
			}
		}
	}
	return nil
}
