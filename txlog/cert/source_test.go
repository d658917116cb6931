package cert

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// folder is a test's directory of certificates.
type folder struct {
	t   *testing.T
	dir string
}

func (f folder) files(name string) Files {
	return Files{CA: filepath.Join(f.dir, "ca.crt"), Cert: filepath.Join(f.dir, name+".crt"), Key: filepath.Join(f.dir, name+".key")}
}

func (f folder) keep(name string, p Pair, err error) {
	f.t.Helper()
	if err == nil {
		one := f.files(name)
		err = p.Write(one.Cert, one.Key, true)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

func newFolder(t *testing.T) (folder, *Authority) {
	f := folder{t, t.TempDir()}
	a, pair := authority(t, time.Now())
	f.keep("ca", pair, nil)
	return f, a
}

// Only the owner can read a key, and files are only overwritten on request.
func TestWrite(t *testing.T) {
	f, a := newFolder(t)
	f.keep("n1", must(t)(a.Node("n1", nil, Lasts)), nil)
	one := f.files("n1")
	info, err := os.Stat(one.Key)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key has the mode %v (%v)", info.Mode(), err)
	}
	before, _ := os.ReadFile(one.Key)
	other := must(t)(a.Node("n1", nil, Lasts))
	if err := other.Write(one.Cert, one.Key, false); !errors.Is(err, os.ErrExist) {
		t.Errorf("got %v", err)
	}
	if err := other.Write(filepath.Join(f.dir, "new.crt"), one.Key, false); !errors.Is(err, os.ErrExist) {
		t.Errorf("got %v", err)
	}
	after, _ := os.ReadFile(one.Key)
	if string(before) != string(after) {
		t.Error("the key was written over")
	}
	if left, _ := filepath.Glob(filepath.Join(f.dir, "*.new")); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func must(t *testing.T) func(Pair, error) Pair {
	return func(p Pair, err error) Pair {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
}

// A Source uses changed files without a restart. If they don't fit together, the old ones stay in
// use.
func TestCertificatesAreReplacedWithoutARestart(t *testing.T) {
	f, a := newFolder(t)
	f.keep("n1", must(t)(a.Node("n1", nil, Lasts)), nil)
	s, err := Open(f.files("n1"), ForNode("n1"))
	if err != nil {
		t.Fatal(err)
	}
	look := func(changed bool, what string) {
		t.Helper()
		got, err := s.Look()
		if got != changed || (err == nil) != (what == "") || err != nil && !strings.Contains(err.Error(), what) {
			t.Fatalf("changed: %v, %v", got, err)
		}
	}
	look(false, "")
	first := s.Held()

	next := must(t)(a.Node("n1", nil, Lasts/2))
	if err := os.WriteFile(f.files("n1").Key, next.Key, 0o600); err != nil {
		t.Fatal(err)
	}
	look(false, "") // in the middle of being replaced
	look(false, "no certificate with its key")
	look(false, "") // reported once
	if s.Held() != first {
		t.Fatal("half a change was taken in")
	}
	if err := os.WriteFile(f.files("n1").Cert, next.Cert, 0o644); err != nil {
		t.Fatal(err)
	}
	look(true, "")
	look(false, "")
	if !s.Held().Ends.Before(first.Ends) {
		t.Fatal("the certificate before is still held")
	}

	f.keep("n1", must(t)(a.Client("n1", Lasts)), nil)
	look(false, "")
	look(false, "a node needs a node's")
}

// A node refuses a certificate that other nodes would refuse, and the error names the fix.
func TestANodeRefusesACertificateThatOthersWouldRefuse(t *testing.T) {
	f, a := newFolder(t)
	other, _ := authority(t, time.Now())
	old, err := ReadAuthority(must(t)(ReadPair(f.files("ca").Cert, f.files("ca").Key)), time.Now().Add(-2*Lasts))
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range []struct {
		p    Pair
		want string
	}{
		{must(t)(a.Client("n1", Lasts)), "the certificate of client n1, and a node needs a node's: lockstep cert node n1"},
		{must(t)(a.Client("n1", Lasts)), "lacks OU=lockstep-node in its subject and the extended key usage serverAuth"},
		{must(t)(a.Node("n2", nil, Lasts)), "the certificate of node n2, and not of node n1"},
		{must(t)(other.Node("n1", nil, Lasts)), "not signed by the cluster's authority: lockstep cert node n1"},
		{must(t)(old.Node("n1", nil, Lasts)), "expired"},
	} {
		f.keep("n1", one.p, nil)
		if _, err := Open(f.files("n1"), ForNode("n1")); err == nil || !strings.Contains(err.Error(), one.want) {
			t.Errorf("got %v, want %q", err, one.want)
		}
	}
	if _, err := Open(f.files("n3"), nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestAClientLearnsThatItsCertificateIsOnlyForServers(t *testing.T) {
	f, a := newFolder(t)
	template, err := newTemplate("web", time.Now(), Lasts)
	if err != nil {
		t.Fatal(err)
	}
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	f.keep("web", must(t)(a.sign(template)), nil)
	if _, err := ForClient(f.files("web")); err == nil || !strings.Contains(err.Error(), "clientAuth") {
		t.Errorf("got %v", err)
	}
}
