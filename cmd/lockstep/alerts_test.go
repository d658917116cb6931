package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/testkit/alerts"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

const monitoring = "../../testdata/monitoring/"

// The test of the same name in router/node triggers the alerts that need injected faults.
func TestSlowAlertsFire(t *testing.T) {
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("alerts need Prometheus, and there is none on this machine (apt-get install prometheus)")
	}
	c := newSecureCluster(t)
	for name, text := range map[string]string{
		"schema.yaml": bank.Schema,
		"fails.yaml":  `{policy: fails, task: broken, prefer: [{expr: "int(node.name) > 0", weight: 1}]}`,
		"task.yaml":   `{"group": "bank", "run": ["/bin/false"]}`,
		"vacant.yaml": `{policy: vacant, task: unwanted, require: ["node.name == 'n9'"]}`,
	} {
		writeFile(t, c.file(name), text)
	}
	must(t, "cert", "ca", "--dir", c.dir)
	must(t, "cert", "client", "admin", "--dir", c.dir)
	// Backups fail because their folder is below a file.
	flags := []string{"--backup-dir", c.file("ca.crt") + "/backups", "--backup-cluster", "never", "--tasks-commands", "/bin/false"}
	for _, name := range []string{"n1", "n2", "n3"} {
		must(t, "cert", "node", name, "--dir", c.dir, "--days", "2")
		c.start(name, slices.Concat(c.trust(name), flags)...)
	}
	c.ready(c.client("ca.crt"), "n1", "n2", "n3")
	do := func(args ...string) {
		t.Helper()
		wait.Until(t, "lockstep "+strings.Join(args, " "), func() (string, bool) {
			code, out, errs := c.as("admin", args...)
			if code != 0 && code != cli.ExitUnavailable {
				t.Fatalf("%v: %d %s", args, code, errs)
			}
			return out + errs, code == 0
		})
	}
	do("group", "create", "bank", "--nodes", "n1,n2,n3")
	do("group", "create", "full", "--nodes", "n3")
	// n3 considers its disk full from now on. It would have refused the copies.
	c.nodes["n3"].end(syscall.SIGTERM)
	c.start("n3", slices.Concat(c.trust("n3"), flags, []string{"--disk-reserve", fmt.Sprint(uint64(1) << 60)})...)
	c.ready(c.client("ca.crt"), "n1", "n2", "n3")
	do("auth", "enable", "--out", c.file("admin.token"))
	t.Setenv("LOCKSTEP_TOKEN_FILE", c.file("admin.token"))
	do("token", "create", "prometheus", "--role", "metrics", "--out", c.file("prometheus.token"))
	w := alerts.Start(t, alerts.Rules(t, monitoring+"alerts.yaml", "0s"), []string{c.http["n1"], c.http["n2"], c.http["n3"]},
		"scheme: https",
		fmt.Sprintf("tls_config: {ca_file: %q}", c.file("ca.crt")),
		fmt.Sprintf("authorization: {credentials_file: %q}", c.file("prometheus.token")))

	do("schema", "apply", "bank", c.file("schema.yaml"))
	do("policy", "apply", c.file("fails.yaml"))
	do("policy", "apply", c.file("vacant.yaml"))
	for _, task := range []string{"broken", "unwanted"} {
		do("task", "apply", task, c.file("task.yaml"))
	}
	if code, _, errs := c.as("admin", "task", "run", "backup", "--group", "bank"); code != cli.ExitRefused || !strings.Contains(errs, "not a directory") {
		t.Errorf("a backup below a file ends with %d: %s", code, errs)
	}
	turn := 0
	w.Fires(alerts.Mistakes, func() { // Prometheus sees at most one election per scrape
		turn++
		do("group", "handover", "bank", "--to", []string{"n1", "n2"}[turn%2])
	})

	for _, lost := range []struct {
		node   string
		alerts []string
	}{{"n3", alerts.NodeLost}, {"n2", alerts.MajorityLost}, {"n1", alerts.AllLost}} {
		c.nodes[lost.node].end(syscall.SIGKILL)
		w.Fires(lost.alerts, func() {})
	}
}
