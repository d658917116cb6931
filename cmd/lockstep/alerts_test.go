package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

const monitoring = "../../testdata/monitoring/"

// seen lists the alerts that TestAlertsFire triggers, by cause.
var seen = struct{ mistakes, nodeLost, majorityLost, allLost []string }{
	mistakes: []string{"LockstepCertificateEnds", "LockstepGroupDiskFull", "LockstepJobFailed", "LockstepManyElections",
		"LockstepPolicyFails", "LockstepTaskFailing", "LockstepTaskVacant"},
	nodeLost:     []string{"LockstepNodeUnavailable", "LockstepGroupFewCopies"},
	majorityLost: []string{"LockstepGroupNoQuorum", "LockstepCatalogUnavailable"},
	allLost:      []string{"LockstepAllNodesDown"},
}

// Every alert must fire in some test. Those that need a broken disk, a wrong clock or days of
// time are tested with synthetic data (make monitoring).
func TestEachAlertWasSeenToFire(t *testing.T) {
	var tests struct {
		Tests []struct {
			AlertRuleTest []struct {
				Alertname string
				ExpAlerts []any `yaml:"exp_alerts"`
			} `yaml:"alert_rule_test"`
		}
	}
	raw, err := os.ReadFile(monitoring + "alerts_test.yaml")
	if err == nil {
		err = yaml.Unmarshal(raw, &tests)
	}
	if err != nil {
		t.Fatal(err)
	}
	fired := slices.Concat(seen.mistakes, seen.nodeLost, seen.majorityLost, seen.allLost)
	for _, one := range tests.Tests {
		for _, a := range one.AlertRuleTest {
			if len(a.ExpAlerts) > 0 {
				fired = append(fired, a.Alertname)
			}
		}
	}
	rules, err := os.ReadFile(monitoring + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !slices.Contains(fired, m[1]) {
			t.Errorf("no test triggers %s", m[1])
		}
	}
}

// watcher is a Prometheus that runs the alert rules without their delays.
type watcher struct {
	t       *testing.T
	address string
	log     outputBuffer
}

// watch starts a Prometheus that scrapes the nodes with the role metrics.
func (c *secureCluster) watch(token string) *watcher {
	c.t.Helper()
	w := &watcher{t: c.t}
	var err error
	if w.address, err = ports.TakeAddress(); err != nil {
		c.t.Fatal(err)
	}
	rules, err := os.ReadFile(monitoring + "alerts.yaml")
	if err != nil {
		c.t.Fatal(err)
	}
	targets, err := json.Marshal([]string{c.http["n1"], c.http["n2"], c.http["n3"]})
	if err != nil {
		c.t.Fatal(err)
	}
	for name, text := range map[string]string{
		"rules.yaml": regexp.MustCompile(`(?m)^ *for: .*\n`).ReplaceAllString(string(rules), ""),
		"prometheus.yaml": fmt.Sprintf(`global: {scrape_interval: 500ms, scrape_timeout: 500ms, evaluation_interval: 500ms}
rule_files: [rules.yaml]
scrape_configs:
  - job_name: lockstep
    scheme: https
    tls_config: {ca_file: ca.crt}
    authorization: {credentials_file: %s}
    static_configs: [{targets: %s}]
`, token, targets),
	} {
		if err := os.WriteFile(c.file(name), []byte(text), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	cmd := exec.Command("prometheus", "--config.file="+c.file("prometheus.yaml"), "--storage.tsdb.path="+c.file("prometheus"), "--web.listen-address="+w.address)
	cmd.Stderr = &w.log
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
		_ = cmd.Wait()
	})
	return w
}

// firing returns the active alerts.
func (w *watcher) firing() (names []string, err error) {
	answer, err := http.Get("http://" + w.address + "/api/v1/alerts")
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, w.log.String())
	}
	defer answer.Body.Close()
	var said struct {
		Data struct {
			Alerts []struct {
				Labels map[string]string
				State  string
			}
		}
	}
	err = json.NewDecoder(answer.Body).Decode(&said)
	for _, a := range said.Data.Alerts {
		if a.State == "firing" {
			names = append(names, a.Labels["alertname"])
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// fires waits until all named alerts fire. It calls before ahead of each check.
func (w *watcher) fires(names []string, before func()) {
	w.t.Helper()
	wait.Until(w.t, "alerts "+strings.Join(names, ", "), func() (string, bool) {
		before()
		firing, err := w.firing()
		missing := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(firing, name) })
		return fmt.Sprint(firing, err), !missing
	})
}

func TestAlertsFire(t *testing.T) {
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Log("NOT TESTED: alerts need Prometheus, and there is none on this machine (apt-get install prometheus)")
		return
	}
	c := &secureCluster{t: t, dir: t.TempDir(), nodes: map[string]*process{}, http: map[string]string{}, raft: map[string]string{}}
	for name, text := range map[string]string{
		"schema.yaml": bank.Schema,
		"fails.yaml":  `{policy: fails, task: broken, prefer: [{expr: "int(node.name) > 0", weight: 1}]}`,
		"task.yaml":   `{"group": "bank", "run": ["/bin/false"]}`,
		"vacant.yaml": `{policy: vacant, task: unwanted, require: ["node.name == 'n9'"]}`,
	} {
		if err := os.WriteFile(c.file(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must(t, "cert", "ca", "--dir", c.dir)
	must(t, "cert", "client", "admin", "--dir", c.dir)
	for _, name := range []string{"n1", "n2", "n3"} {
		must(t, "cert", "node", name, "--dir", c.dir, "--days", "2")
		// Backups fail because their folder is below a file, and n3 considers its disk full.
		with := append(c.trust(name), "--backup-dir", c.file("ca.crt")+"/backups", "--tasks-commands", "/bin/false")
		if name == "n3" {
			with = append(with, "--disk-reserve", fmt.Sprint(uint64(1)<<60))
		}
		c.start(name, with...)
	}
	c.ready(c.client("ca.crt"), "n1", "n2", "n3")
	do := func(args ...string) {
		t.Helper()
		wait.Until(t, "lockstep "+strings.Join(args, " "), func() (string, bool) {
			code, out, errs := c.as("admin", args...)
			if code != 0 && code != exitUnavailable {
				t.Fatalf("%v: %d %s", args, code, errs)
			}
			return out + errs, code == 0
		})
	}
	do("auth", "enable", "--out", c.file("admin.token"))
	t.Setenv("LOCKSTEP_TOKEN_FILE", c.file("admin.token"))
	do("token", "create", "prometheus", "--role", "metrics", "--out", c.file("prometheus.token"))
	w := c.watch("prometheus.token")

	do("group", "create", "bank", "--nodes", "n1,n2,n3")
	do("group", "create", "full", "--nodes", "n3")
	do("schema", "apply", "bank", c.file("schema.yaml"))
	do("policy", "apply", c.file("fails.yaml"))
	do("policy", "apply", c.file("vacant.yaml"))
	for _, task := range []string{"broken", "unwanted"} {
		do("task", "apply", task, c.file("task.yaml"))
	}
	if code, _, errs := c.as("admin", "task", "run", "backup", "--group", "bank"); code != exitRefused || !strings.Contains(errs, "not a directory") {
		t.Errorf("a backup below a file ends with %d: %s", code, errs)
	}
	turn := 0
	w.fires(seen.mistakes, func() { // Prometheus sees at most one election per scrape
		turn++
		do("group", "handover", "bank", "--to", []string{"n1", "n2"}[turn%2])
	})

	for _, lost := range []struct {
		node   string
		alerts []string
	}{{"n3", seen.nodeLost}, {"n2", seen.majorityLost}, {"n1", seen.allLost}} {
		c.nodes[lost.node].end(syscall.SIGKILL)
		w.fires(lost.alerts, func() {})
	}
}
