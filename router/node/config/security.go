package config

import (
	"errors"
	"net"
	"slices"

	"lockstep/router/api"
)

// Security has a node's TLS settings. Without certificates, nothing is encrypted and anyone who
// reaches the node's addresses is trusted.
type Security struct {
	// CACert is the file with the authorities that sign for nodes and clients. Cert and Key are the
	// node's own. Set all three or none.
	CACert, Cert, Key string
	// Revoked is the file with the authorities' revocation lists. If it is empty, ca.crl beside CACert is read if it exists.
	Revoked string
	// HTTPCert and HTTPKey replace Cert and Key towards clients, for example with a certificate from
	// a public authority.
	HTTPCert, HTTPKey string
	// ClientCertAuth requires client certificates, which are otherwise optional.
	ClientCertAuth bool
	// Insecure allows addresses that other machines can reach, even without certificates.
	Insecure bool
}

// Enabled reports whether TLS is configured.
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
		return settingError{"cacert", errors.New("cacert, cert and key go together: give all three, because nodes must authenticate each other; lockstep cert node makes them")}
	case (s.HTTPCert == "") != (s.HTTPKey == ""):
		return invalid("http_cert", "and http_key go together: give both, or neither")
	case s.HTTPCert != "" && !s.Enabled():
		return invalid("http_cert", "is given without cert: TLS for clients requires TLS between nodes; lockstep cert node makes the missing files")
	case s.Revoked != "" && !s.Enabled():
		return invalid("crl", "is given without cert: a revocation list requires TLS")
	case s.ClientCertAuth && !s.Enabled():
		return invalid("client_cert_auth", "is given without cert: client certificates require TLS")
	}
	return nil
}

// Exposed reports whether other machines may reach an address.
func Exposed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// addresses returns where the node listens, and what it advertises.
func (c *Config) addresses() []Listener {
	return []Listener{{"http", c.HTTP}, {"raft", c.Raft}, c.HTTPListener(), c.RaftListener()}
}

// IsExposed reports whether other machines may reach the node.
func (c *Config) IsExposed() bool {
	return slices.ContainsFunc(c.addresses(), func(a Listener) bool { return Exposed(a.Addr) })
}

// validateExposure rejects unprotected addresses that other machines can reach.
func (c *Config) validateExposure() error {
	for _, a := range c.addresses() {
		if c.Security.Enabled() || c.Security.Insecure || !Exposed(a.Addr) {
			continue
		}
		host, _, _ := net.SplitHostPort(a.Addr)
		if host == "" || net.ParseIP(host).IsUnspecified() {
			host = "HOST"
		}
		return invalid(a.Setting, "is %s, which other machines reach: nothing would be encrypted, and anyone who reaches it could do anything. "+
			"lockstep cert ca && lockstep cert node %[2]s --host %[3]s makes certificates; then add --cacert ca.crt --cert %[2]s.crt --key %[2]s.key; "+
			"--insecure skips this check, on a network that you trust", a.Addr, c.Name, host)
	}
	return nil
}

// validateOpenDeploy keeps a node that runs anybody's code out of reach of other machines and of
// unknown web pages. Certificates don't help, because they admit every client.
func (c *Config) validateOpenDeploy() error {
	if !c.OpenDeploy {
		return nil
	}
	const remedy = "or leave out --allow-deploy, set tasks.deployed and turn authentication on"
	for _, a := range []Listener{c.HTTPListener(), c.RaftListener()} {
		if Exposed(a.Addr) {
			return invalid(a.Setting, "is %s, so with --allow-deploy other machines could run any code here: listen on 127.0.0.1, %s", a.Addr, remedy)
		}
	}
	for _, text := range c.CORSOrigins {
		if origin, _ := api.ParseOrigin(text); origin == "*" {
			return invalid("cors_origins", "has *, so with --allow-deploy every site that you visit could run any code here: list your own pages, %s", remedy)
		}
	}
	return nil
}
