package router

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"lockstep/txlog/cert"
)

// trusted is a test CA with its certificates.
type trusted struct {
	t     *testing.T
	by    *cert.Authority
	roots *x509.CertPool
}

func newTrusted(t *testing.T) *trusted {
	t.Helper()
	by, pair, err := cert.NewAuthority("test", time.Now(), cert.AuthorityLasts)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pair.Cert)
	return &trusted{t, by, roots}
}

func (a *trusted) signs(pair cert.Pair, err error) []tls.Certificate {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	both, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		a.t.Fatal(err)
	}
	return []tls.Certificate{both}
}
