package cert

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
)

// betweenNodes returns the TLS settings for connections between nodes, one for the node that
// accepts and one for the node that dials. They require TLS 1.3, and a certificate of the cluster's
// authority from both sides. There are no session tickets, so the certificates of every connection
// are checked. The caller decides what the named node may do.
func (h *Held) betweenNodes() (receive, dial *tls.Config) {
	receive = &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{h.own},
		ClientAuth: tls.RequireAnyClientCert, ClientCAs: h.roots, // Receive checks it
		SessionTicketsDisabled: true,
		// Small records at the start help browsers, but only cost time here.
		DynamicRecordSizingDisabled: true,
	}
	dial = &tls.Config{
		MinVersion: tls.VersionTLS13,
		// The certificate is sent even if the other side lists other authorities, so that it can
		// say what is wrong.
		GetClientCertificate:        func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &h.own, nil },
		DynamicRecordSizingDisabled: true,
		// A node is identified by its name, because its address may change. VerifyConnection checks
		// everything else.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			return h.checkNode(s, x509.ExtKeyUsageServerAuth)
		},
	}
	return receive, dial
}

// ErrUnfit says that another node's certificate misses a requirement.
var ErrUnfit = errors.New("a node can't use the certificate")

// checkNode names the requirement that another node's certificate misses.
func (h *Held) checkNode(s tls.ConnectionState, use x509.ExtKeyUsage) error {
	if len(s.PeerCertificates) == 0 {
		return fmt.Errorf("%w: the other side shows none", ErrUnfit)
	}
	c := s.PeerCertificates[0]
	who := Of(c)
	who.Name = fmt.Sprintf("%.64q", who.Name) // anybody may have written it
	if lacks := nodeLacks(c); lacks != "" {
		return fmt.Errorf("%w: it is that of %s: a node needs a certificate that lockstep cert node makes, and this one lacks %s", ErrUnfit, who, lacks)
	}
	if err := verify(c, s.PeerCertificates[1:], h.roots, use); err != nil {
		return fmt.Errorf("%w of %s: %w", ErrUnfit, who, err)
	}
	return h.checkRevoked(s)
}

// Receive is the handshake with a node that dials this one. TLS could refuse a certificate with only a
// single word, so this checks it afterwards. If connected is set with an error, the caller may send the
// reason, and must then close the connection.
func (s *Source) Receive(raw net.Conn) (conn *tls.Conn, connected bool, err error) {
	h := s.Held()
	conn = tls.Server(raw, h.receive)
	if err := conn.Handshake(); err != nil {
		return conn, false, err
	}
	return conn, true, h.checkNode(conn.ConnectionState(), x509.ExtKeyUsageClientAuth)
}

// Accept returns the settings for a node that dials this one.
func (s *Source) Accept() *tls.Config {
	h := s.Held()
	c := h.receive.Clone()
	c.ClientAuth, c.VerifyConnection = tls.RequireAndVerifyClientCert, h.checkRevoked
	return c
}

// Dial returns the settings for dialling a node.
func (s *Source) Dial() *tls.Config { return s.Held().dial }

// Serve returns the settings for clients that connect. A client may show a certificate, or must if
// required is set. If it shows one, it must be valid.
func (s *Source) Serve(required bool) *tls.Config {
	h := s.Held()
	c := &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{h.own}, NextProtos: []string{"http/1.1"},
		ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: h.roots,
		SessionTicketsDisabled: true, VerifyConnection: h.checkRevoked,
	}
	if required {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return c
}

// OrNamed returns the files. If none are given, it takes them from the environment (getenv is
// os.Getenv).
func (f Files) OrNamed(getenv func(string) string) Files {
	if f.CA == "" {
		f.CA = getenv("LOCKSTEP_CACERT")
	}
	if f.Cert == "" && f.Key == "" { // these are set together
		f.Cert, f.Key = getenv("LOCKSTEP_CERT"), getenv("LOCKSTEP_KEY")
	}
	return f
}

// ForClient returns the settings of a client. It trusts the authorities in f.CA, or the system's if
// that is empty. It shows the certificate in f.Cert and f.Key if the server asks for one; both may
// be empty.
func ForClient(f Files) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		text, err := readFile(f.CA)
		if err != nil {
			return nil, err
		}
		if c.RootCAs, err = pool(f.CA, text); err != nil {
			return nil, err
		}
	}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("a certificate and its key go together: give both, or neither")
	}
	if f.Cert == "" {
		return c, nil
	}
	p, err := ReadPair(f.Cert, f.Key)
	if err != nil {
		return nil, err
	}
	own, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, noPair(f, err)
	}
	// A server would only answer "bad certificate".
	if uses := own.Leaf.ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageClientAuth) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		return nil, fmt.Errorf("%s lacks the extended key usage clientAuth: lockstep cert client makes a certificate that has it", f.Cert)
	}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
	return c, nil
}
