package certs

import (
	"path/filepath"
	"testing"
	"time"

	"lockstep/router/node/config"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/txlog/cert"
)

func TestReloadAcceptsOnlyUsableCertificates(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const year = 365 * 24 * time.Hour
	dir := t.TempDir()
	files := &config.Security{CACert: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "n1.crt"), Key: filepath.Join(dir, "n1.key")}
	ca, pair, err := cert.NewAuthority("test", time.Now(), 2*year)
	must(err)
	must(pair.Write(files.CACert, filepath.Join(dir, "ca.key"), false))
	issue := func(name string, lasts time.Duration) {
		pair, err := ca.Node(name, []string{"localhost"}, lasts)
		must(err)
		must(pair.Write(files.Cert, files.Key, true))
	}
	issue("n1", time.Hour)
	loaded, err := Open(files, "n1", dir)
	must(err)
	hooks := &countingHooks{}
	w := New(Deps{Self: nodetest.Process(t), Hooks: hooks}, loaded)
	var r monitor.NodeReport

	issue("n2", year)
	replaced, err := w.ReloadCertificates()
	if w.AddToReport(&r); replaced || err == nil || hooks.calls != 0 || !r.Certificate.Soon {
		t.Errorf("another node's certificate: replaced=%v (%v), status %+v", replaced, err, r.Certificate)
	}

	issue("n1", year)
	replaced, err = w.ReloadCertificates()
	if w.AddToReport(&r); !replaced || err != nil || hooks.calls != 1 || r.Certificate.Soon {
		t.Errorf("a renewed certificate: replaced=%v (%v), status %+v", replaced, err, r.Certificate)
	}
}

func TestWithoutTLSNothingIsReloadedOrReported(t *testing.T) {
	w := New(Deps{}, Certificates{})
	var r monitor.NodeReport
	w.AddToReport(&r)
	if replaced, err := w.ReloadCertificates(); replaced || err != nil || r.Certificate != nil {
		t.Errorf("replaced=%v (%v), status %+v", replaced, err, r.Certificate)
	}
}

type countingHooks struct{ calls int }

func (h *countingHooks) CertificatesReplaced() { h.calls++ }
