// Package alerts runs the alert rules in a real Prometheus, for tests that cause faults.
package alerts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// TestSlowAlertsFire in cmd/lockstep triggers these alerts with real processes. They are listed by
// cause. The tests of router/node trigger all others, and check that none is missing.
var (
	Mistakes = []string{"LockstepCertificateEnds", "LockstepGroupDiskFull", "LockstepJobFailed", "LockstepManyElections",
		"LockstepPolicyFails", "LockstepTaskFailing", "LockstepTaskVacant"}
	NodeLost     = []string{"LockstepNodeUnavailable", "LockstepGroupFewCopies"}
	MajorityLost = []string{"LockstepGroupNoQuorum", "LockstepCatalogUnavailable"}
	AllLost      = []string{"LockstepAllNodesDown"}
)

// Rules returns the rules of a file with every "for" set to delay. In each pair of changes, the
// second text replaces the first, which must occur.
func Rules(t testing.TB, file, delay string, changes ...[2]string) string {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile(`(?m)^( *for:) .*$`).ReplaceAllString(string(raw), "$1 "+delay)
	for _, c := range changes {
		if !strings.Contains(rules, c[0]) {
			t.Fatalf("%s doesn't contain %q: update the test that replaces it", file, c[0])
		}
		rules = strings.ReplaceAll(rules, c[0], c[1])
	}
	return rules
}

// Prometheus is a server that runs until the end of its test.
type Prometheus struct {
	t            testing.TB
	address, log string
	targets      int
}

// Start starts a Prometheus that scrapes the targets. settings are more lines for its scrape job.
func Start(t testing.TB, rules string, targets []string, settings ...string) *Prometheus {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	address, err := ports.TakeAddress()
	check(err)
	config := fmt.Sprintf(`global: {scrape_interval: 500ms, scrape_timeout: 500ms, evaluation_interval: 500ms}
rule_files: [rules.yaml]
scrape_configs:
  - job_name: lockstep
    static_configs: [{targets: ["%s"]}]
    %s
`, strings.Join(targets, `", "`), strings.Join(settings, "\n    "))
	check(os.WriteFile(filepath.Join(dir, "prometheus.yaml"), []byte(config), 0o600))
	check(os.WriteFile(filepath.Join(dir, "rules.yaml"), []byte(rules), 0o600))
	log, err := os.Create(filepath.Join(dir, "log"))
	check(err)
	defer log.Close()
	cmd := exec.Command("prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=data", "--web.listen-address="+address)
	cmd.Dir, cmd.Stderr = dir, log
	check(cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended already
		_ = cmd.Wait()
	})
	return &Prometheus{t: t, address: address, log: log.Name(), targets: len(targets)}
}

// query returns one label of each series that an expression selects.
func (p *Prometheus) query(expr, label string) (values []string, err error) {
	answer, err := http.Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		log, _ := os.ReadFile(p.log) // it only adds detail
		return nil, fmt.Errorf("%w\n%s", err, log)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", expr, answer.Status)
	}
	var body struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	err = json.NewDecoder(answer.Body).Decode(&body)
	for _, series := range body.Data.Result {
		values = append(values, series.Metric[label])
	}
	return values, err
}

// Silent waits until every target was scraped several times and none of the named alerts is pending
// or firing.
func (p *Prometheus) Silent(names []string) {
	p.t.Helper()
	wait.Until(p.t, "scrapes of all nodes", func() (string, bool) {
		up, err := p.query("sum_over_time(up[5m]) >= 3", "instance")
		return fmt.Sprint(up, err), len(up) == p.targets
	})
	p.await("ALERTS", names, false, func() {})
}

// Fires waits until all named alerts fire. It calls before ahead of each check.
func (p *Prometheus) Fires(names []string, before func()) {
	p.t.Helper()
	p.await(`ALERTS{alertstate="firing"}`, names, true, before)
}

func (p *Prometheus) await(expr string, names []string, want bool, before func()) {
	p.t.Helper()
	wait.Until(p.t, fmt.Sprintf("firing is %t for %v", want, names), func() (string, bool) {
		before()
		firing, err := p.query(expr, "alertname")
		wrong := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(firing, name) != want })
		return fmt.Sprint(firing, err), err == nil && !wrong
	})
}
