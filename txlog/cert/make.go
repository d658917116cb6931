package cert

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"time"
)

// Pair is a certificate and its key, each in PEM.
type Pair struct {
	Cert, Key []byte
}

// Authority signs a cluster's certificates.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
	now  time.Time
}

// NewAuthority creates an authority that may sign from now on. The returned pair must be kept.
func NewAuthority(name string, now time.Time, lasts time.Duration) (*Authority, Pair, error) {
	template, err := newTemplate(name, now, lasts)
	if err != nil {
		return nil, Pair{}, err
	}
	template.IsCA, template.BasicConstraintsValid, template.MaxPathLenZero = true, true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	a := &Authority{cert: template, now: now}
	pair, err := a.sign(template)
	if err != nil {
		return nil, Pair{}, err
	}
	a, err = ReadAuthority(pair, now)
	return a, pair, err
}

// ReadAuthority loads an authority from its pair.
func ReadAuthority(p Pair, now time.Time) (*Authority, error) {
	both, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, fmt.Errorf("read the authority: %w", err)
	}
	key, ok := both.PrivateKey.(crypto.Signer)
	switch {
	case !ok || !both.Leaf.IsCA:
		return nil, errors.New("this certificate is no authority's: it can't sign others; lockstep cert ca makes one")
	case now.After(both.Leaf.NotAfter):
		return nil, fmt.Errorf("the authority ended at %s: lockstep cert ca makes another", both.Leaf.NotAfter.Format(time.RFC3339))
	}
	return &Authority{cert: both.Leaf, key: key, now: now}, nil
}

// Node creates a node's certificate. Clients may reach the node at any of the hosts, which are
// names or addresses.
func (a *Authority) Node(name string, hosts []string, lasts time.Duration) (Pair, error) {
	template, err := newTemplate(name, a.now, lasts)
	if err != nil {
		return Pair{}, err
	}
	template.Subject.OrganizationalUnit = []string{nodeUnit}
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		host, err := ParseHost(host)
		if err != nil {
			return Pair{}, err
		}
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return a.sign(template)
}

var hostName = regexp.MustCompile(`^(\*\.)?([\w-]+\.)*[\w-]*[A-Za-z_-][\w-]*$`)

// ParseHost returns a name or IP address in the form that clients compare: without brackets, an
// IPv6 zone or a final dot.
func ParseHost(text string) (string, error) {
	host := strings.TrimSpace(text)
	if name := strings.TrimSuffix(host, "."); hostName.MatchString(name) {
		return name, nil
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return "", fmt.Errorf("%q: write a name or an address without a port, for example n1.example.org, 10.0.0.1 or 2001:db8::1", text)
	}
	return addr.WithZone("").String(), nil
}

// Client creates a client's certificate.
func (a *Authority) Client(name string, lasts time.Duration) (Pair, error) {
	template, err := newTemplate(name, a.now, lasts)
	if err != nil {
		return Pair{}, err
	}
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	return a.sign(template)
}

func newTemplate(name string, now time.Time, lasts time.Duration) (*x509.Certificate, error) {
	switch {
	case name == "" || len(name) > maxNameLetters:
		return nil, fmt.Errorf("the name %q has %d letters: give it 1 to %d", name, len(name), maxNameLetters)
	case lasts <= 0:
		return nil, fmt.Errorf("a certificate can't last %v: give it a time, such as %v", lasts, Lasts)
	}
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: now.Add(-skew), NotAfter: now.Add(lasts),
		KeyUsage: x509.KeyUsageDigitalSignature,
	}, nil
}

// sign creates a key for a certificate and signs it. No certificate outlives the authority, because
// it would be useless then.
func (a *Authority) sign(template *x509.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, fmt.Errorf("make a key: %w", err)
	}
	signer := a.key
	if signer == nil {
		signer = key // an authority signs itself
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	// CreateCertificate adds a random serial number.
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), signer)
	if err != nil {
		return Pair{}, fmt.Errorf("sign the certificate of %s: %w", template.Subject.CommonName, err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, fmt.Errorf("write the key of %s: %w", template.Subject.CommonName, err)
	}
	return Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}),
	}, nil
}
