package node_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/node/config"
	"lockstep/txlog/cert"
	"lockstep/txlog/peer"
)

// A joining node must match its certificate. With n9's, it can neither join as n8 nor replace n1.
func TestANewcomerIsWhoItsCertificateNames(t *testing.T) {
	dir := t.TempDir()
	by, pair, err := cert.NewAuthority("test", time.Now(), cert.Lasts)
	write := func(name string, p cert.Pair, err error) cert.Files {
		t.Helper()
		f := cert.Files{CA: filepath.Join(dir, "ca"), Cert: filepath.Join(dir, name), Key: filepath.Join(dir, name+".key")}
		if err == nil {
			err = p.Write(f.Cert, f.Key, false)
		}
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	write("ca", pair, err)
	own, err := by.Node("n1", nil, cert.Lasts)
	f := write("n1", own, err)
	m := newMember(t, "n1")
	m.cfg.Security = config.Security{CACert: f.CA, Cert: f.Cert, Key: f.Key}
	m.start()

	other, err := by.Node("n9", nil, cert.Lasts)
	shown, err := cert.Open(write("n9", other, err), nil)
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 7, Certificates: shown})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	for _, one := range []struct{ says, want string }{
		{`"id": "0000000000000007", "name": "n8"`, "its certificate is that of node n9, and it calls itself n8"},
		{`"id": "0000000000000007", "name": "n1", "replace": true`, "and it calls itself n1"},
		{`"id": "0000000000000008", "name": "n9"`, "its certificate is that of node n9"},
		{`"id": "0000000000000007", "name": "n8", "relayed": true`, "only members may relay"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		answer, _, err := stranger.CallAddr(ctx, m.cfg.Raft, 'J', fmt.Appendf(nil, `{%s, "http": %q, "raft": %q}`, one.says, freeAddress(t), stranger.Addr()))
		cancel()
		if err != nil || !strings.Contains(string(answer), one.want) {
			t.Errorf("%s: %s %v, want %q", one.says, answer, err, one.want)
		}
	}
}
