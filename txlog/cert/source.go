package cert

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Files are a server's certificate files, in PEM.
type Files struct {
	// CA has the authorities whose certificates are accepted. There may be several while one
	// replaces another.
	CA string
	// Cert has the server's certificate, with any intermediate certificates, and Key its key.
	Cert, Key string
	// Revoked has revocation lists, signed by the authorities. Empty: there are none.
	Revoked string
	// RevokedMayLack lets that file be missing.
	RevokedMayLack bool
	// Kept has further revocations. It may be nil.
	Kept *Kept
}

// Held is the content of a server's files when they were last valid.
type Held struct {
	// Whose is who the server's certificate names.
	Whose Identity
	// Ends is when that certificate expires, or its authority if that is earlier.
	Ends time.Time
	// Lists is the content of Files.Revoked, or nil.
	Lists []byte

	authorities   []*x509.Certificate
	kept          *Kept
	own           tls.Certificate
	roots         *x509.CertPool
	revoked       revoked
	receive, dial *tls.Config // between nodes
}

// Source has a server's current certificate and follows its files.
type Source struct {
	files Files
	fits  func(*Held) error
	held  atomic.Pointer[Held]
	// rejected is the last error that Look returned, until the files are valid again.
	rejected atomic.Pointer[string]

	mu       sync.Mutex
	has      string // digest of what is in use
	failed   string // error of the last look
	reported bool   // that error was reported
}

// Open reads the files. fits refuses a certificate that the server can't use, now and after each
// change. Nil: all are accepted.
func Open(files Files, fits func(*Held) error) (*Source, error) {
	s := &Source{files: files, fits: fits}
	held, digest, err := s.read()
	if err != nil {
		return nil, err
	}
	s.held.Store(held)
	s.has = digest
	return s, nil
}

// Held returns what new connections use.
func (s *Source) Held() *Held { return s.held.Load() }

// Look reads the files again and reports whether they have changed. If they don't fit together,
// they may be in the middle of being replaced, so the old ones stay in use. If the same problem
// exists at the next look, it is returned as an error, once.
func (s *Source) Look() (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held, digest, err := s.read()
	if err != nil {
		if what := err.Error(); what != s.failed {
			s.failed, s.reported = what, false
			return false, nil
		}
		if s.reported {
			return false, nil
		}
		s.reported = true
		s.rejected.Store(new(s.failed))
		return false, fmt.Errorf("certificates were changed and can't be used, those before stay in use: %w", err)
	}
	s.failed = ""
	s.rejected.Store(nil)
	if digest == s.has {
		return false, nil
	}
	s.has = digest
	s.held.Store(held)
	return true, nil
}

// Rejected returns why Look rejects the files, or "" if they are in use.
func (s *Source) Rejected() string {
	if why := s.rejected.Load(); why != nil {
		return *why
	}
	return ""
}

// Usable returns why the files can't be used as they are now.
func (s *Source) Usable() error {
	_, _, err := s.read()
	return err
}

func (s *Source) read() (*Held, string, error) {
	p, err := ReadPair(s.files.Cert, s.files.Key)
	if err != nil {
		return nil, "", err
	}
	authorities, err := readFile(s.files.CA)
	if err != nil {
		return nil, "", err
	}
	h := &Held{authorities: parseAuthorities(authorities), kept: s.files.Kept}
	if h.own, err = tls.X509KeyPair(p.Cert, p.Key); err != nil {
		return nil, "", noPair(s.files, err)
	}
	if h.roots, err = pool(s.files.CA, authorities); err != nil {
		return nil, "", err
	}
	if h.Lists, h.revoked, err = s.readRevoked(authorities); err != nil {
		return nil, "", err
	}
	h.Whose, h.Ends = Of(h.own.Leaf), h.ends()
	if s.fits != nil {
		if err := s.fits(h); err != nil {
			return nil, "", fmt.Errorf("%s: %w", s.files.Cert, err)
		}
	}
	h.receive, h.dial = h.betweenNodes()
	sum := sha256.New()
	for _, part := range [][]byte{p.Cert, p.Key, authorities, h.Lists} {
		one := sha256.Sum256(part)
		sum.Write(one[:])
	}
	return h, string(sum.Sum(nil)), nil
}

func (s *Source) readRevoked(authorities []byte) (text []byte, all revoked, err error) {
	if s.files.Revoked == "" {
		return nil, nil, nil
	}
	text, err = readFile(s.files.Revoked)
	if errors.Is(err, os.ErrNotExist) && s.files.RevokedMayLack {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if all, err = readRevoked(text, authorities); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", s.files.Revoked, err)
	}
	return text, all, nil
}

func noPair(f Files, err error) error {
	return fmt.Errorf("%s and %s are no certificate with its key: %w: give the two files that were made together", f.Cert, f.Key, err)
}

func pool(name string, text []byte) (*x509.CertPool, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate of an authority", name)
	}
	return roots, nil
}

// ForNode checks that a node's certificate has the node's name and is signed by an authority that
// the node accepts.
func ForNode(name string) func(*Held) error {
	return func(h *Held) error {
		remedy := fmt.Sprintf("lockstep cert node %s makes one", name)
		switch {
		case !h.Whose.Node:
			return fmt.Errorf("this is the certificate of %s, and a node needs a node's: %s; this one lacks %s", h.Whose, remedy, nodeLacks(h.own.Leaf))
		case h.Whose.Name != name:
			return fmt.Errorf("this is the certificate of %s, and not of node %s: %s; its common name (CN) must be the node's name", h.Whose, name, remedy)
		}
		for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
			if err := verify(h.own.Leaf, h.between(), h.roots, use); err != nil {
				return fmt.Errorf("other nodes would refuse it: %w: %s", err, remedy)
			}
		}
		return nil
	}
}

// ends returns when the chain to an authority expires; of several, the one that lasts longest.
// Clients may trust an authority that is not in the files. Then only the certificate counts.
func (h *Held) ends() (last time.Time) {
	middle := x509.NewCertPool()
	for _, c := range h.between() {
		middle.AddCert(c)
	}
	chains, _ := h.own.Leaf.Verify(x509.VerifyOptions{Roots: h.roots, Intermediates: middle, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	for _, chain := range chains {
		first := chain[0].NotAfter
		for _, c := range chain[1:] {
			if c.NotAfter.Before(first) {
				first = c.NotAfter
			}
		}
		if first.After(last) {
			last = first
		}
	}
	if last.IsZero() {
		return h.own.Leaf.NotAfter
	}
	return last
}

// Covers returns an error if the certificate is not valid for a host.
func (h *Held) Covers(host string) error { return h.own.Leaf.VerifyHostname(host) }

// between returns the intermediate certificates.
func (h *Held) between() (all []*x509.Certificate) {
	for _, der := range h.own.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// verify checks that an authority signed a certificate. It ignores the hosts in it.
func verify(c *x509.Certificate, between []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) error {
	middle := x509.NewCertPool()
	for _, one := range between {
		middle.AddCert(one)
	}
	_, err := c.Verify(x509.VerifyOptions{Roots: roots, Intermediates: middle, KeyUsages: []x509.ExtKeyUsage{use}})
	var stranger x509.UnknownAuthorityError
	if errors.As(err, &stranger) {
		return fmt.Errorf("it is from %.64q, and was not signed by the cluster's authority", c.Issuer.CommonName)
	}
	// The library's text has the current time, so Look would never see the same problem twice.
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired {
		e.Detail = fmt.Sprintf("it is valid from %s to %s", e.Cert.NotBefore.Format(time.RFC3339), e.Cert.NotAfter.Format(time.RFC3339))
		return e
	}
	return err
}
