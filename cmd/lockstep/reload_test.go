package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

// SIGHUP reads certificates and the log level again, and says what else has changed.
func TestSighupReloads(t *testing.T) {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(file(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must(t, "cert", "ca", "--dir", dir)
	must(t, "cert", "node", "n1", "--dir", dir)
	config := fmt.Sprintf("cacert: %s\ncert: %s\nkey: %s\n", file("ca.crt"), file("n1.crt"), file("n1.key"))
	write("node.yaml", config)
	node := begin(t, serveNode(t, "n1", file("data"), "--config", file("node.yaml"))...)
	node.errs.await(t, "serving")
	reload := func(lines ...string) {
		t.Helper()
		if err := node.cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			node.errs.await(t, line)
		}
	}

	write("node.yaml", config+"log_level: debug\ncheck_every: 5s\n")
	reload("the certificates are the same", "the log level changes", "from=info to=debug", "settings have changed that need a restart", "check_every")
	write("node.yaml", config+"log_level: loud\n")
	write("n1.crt", "nothing")
	reload("the certificates can't be used", "must be debug, info, warn or error")
	for i := range 4 { // more than the log would repeat
		write("node.yaml", fmt.Sprintf("%swrong_%d: 1\n", config, i))
		reload(fmt.Sprint("wrong_", i))
	}
	if strings.Contains(node.errs.String(), " repeated=") {
		t.Errorf("the answer to a reload was held back:\n%s", &node.errs)
	}
	if code := node.end(syscall.SIGTERM); code != cli.ExitDone {
		t.Errorf("exit code %d after it was reloaded", code)
	}
}
