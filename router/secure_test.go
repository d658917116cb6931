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

func TestExpiringCertificateIsReported(t *testing.T) {
	n := NodeStatus{Name: "n2", Status: "available"}
	n.Certificate = &CertificateStatus{Ends: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)}
	if found := Diagnose(&ClusterStatus{Nodes: []NodeStatus{n}}); len(found) != 0 {
		t.Errorf("%+v", found)
	}
	n.Certificate.Soon = true
	found := Diagnose(&ClusterStatus{Nodes: []NodeStatus{n}})
	if len(found) != 1 || found[0].What != "the certificate of n2 expires at 2027-01-02T03:04:05Z" {
		t.Errorf("%+v", found)
	}
}

// The status warns if other machines can reach the cluster and authentication is off.
func TestAnOpenClusterIsATrouble(t *testing.T) {
	if found := Diagnose(&ClusterStatus{Open: true}); len(found) != 1 || found[0].Severity != Warning {
		t.Errorf("%+v", found)
	}
}
