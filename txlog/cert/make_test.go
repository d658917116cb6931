package cert

import (
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"
)

func parse(t testing.TB, p Pair) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(p.Cert)
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func authority(t testing.TB, now time.Time) (*Authority, Pair) {
	t.Helper()
	a, pair, err := NewAuthority("the cluster's", now, AuthorityLasts)
	if err != nil {
		t.Fatal(err)
	}
	return a, pair
}

// A certificate names a node or a client, and a client can't pretend to be a node.
func TestACertificateNamesANodeOrAClient(t *testing.T) {
	a, _ := authority(t, time.Now())
	node, err := a.Node("n1", []string{"10.0.0.1", "n1.example.org"}, Lasts)
	if err != nil {
		t.Fatal(err)
	}
	client, err := a.Client("alice", Lasts)
	if err != nil {
		t.Fatal(err)
	}
	if who := Of(parse(t, node)); who != (Identity{Name: "n1", Node: true}) || who.String() != "node n1" {
		t.Errorf("a node's certificate names %v", who)
	}
	if who := Of(parse(t, client)); who != (Identity{Name: "alice"}) || who.String() != "client alice" {
		t.Errorf("a client's certificate names %v", who)
	}
	forged := parse(t, client)
	forged.Subject.OrganizationalUnit = []string{nodeUnit}
	if Of(forged).Node {
		t.Error("a certificate that is for clients alone passes for a node's")
	}
	for _, host := range []string{"10.0.0.1", "n1.example.org"} {
		if err := parse(t, node).VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
}

// No certificate outlives its authority, and invalid requests are refused.
func TestValidityOfCertificates(t *testing.T) {
	now := time.Now()
	a, pair := authority(t, now)
	long, err := a.Client("alice", 2*AuthorityLasts)
	if err != nil || !parse(t, long).NotAfter.Equal(parse(t, pair).NotAfter) {
		t.Errorf("it ends at %v, its authority at %v (%v)", parse(t, long).NotAfter, parse(t, pair).NotAfter, err)
	}
	if _, err := a.Client("", Lasts); err == nil {
		t.Error("a certificate for nobody")
	}
	if _, err := a.Client("alice", 0); err == nil {
		t.Error("a certificate that never was good")
	}
	if _, err := ReadAuthority(pair, now.Add(2*AuthorityLasts)); err == nil || !strings.Contains(err.Error(), "ended") {
		t.Errorf("an authority whose time is over: %v", err)
	}
	if _, err := ReadAuthority(long, now); err == nil || !strings.Contains(err.Error(), "no authority") {
		t.Errorf("a client that signs: %v", err)
	}
}

func TestHostsAreWhatClientsAskFor(t *testing.T) {
	by, _ := authority(t, time.Now())
	for written, asked := range map[string]string{
		"2001:db8::1": "2001:db8::1", "[2001:db8::1]": "2001:db8::1", "2001:DB8:0:0:0:0:0:1": "2001:db8::1",
		"fe80::1%eth0": "fe80::1", " 10.0.0.1": "10.0.0.1", "N1.example.org.": "n1.example.org", "*.example.org": "n1.example.org",
	} {
		p, err := by.Node("n1", []string{written}, Lasts)
		if err == nil {
			err = parse(t, p).VerifyHostname(asked)
		}
		if err != nil {
			t.Errorf("%q: %v", written, err)
		}
	}
	for _, wrong := range []string{"", "[::1]:7400", "2001:db8::/64", "2001::db8::1", "n1:7400", "https://n1", "10.0.0.256", "a b"} {
		if _, err := by.Node("n1", []string{wrong}, Lasts); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}
