package node_test

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.yaml.in/yaml/v3"

	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

const monitoring = "../../testdata/monitoring/"

// Metrics follow Prometheus conventions and include all that the alert rules and the dashboard use.
// make monitoring tests the rules themselves.
func TestSlowMetricsAreThoseThatAlertsAskFor(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	_, _, _ = n.ask("GET", "/v1/groups/none", "", nil) // a refusal to be counted
	n.neglectTopic()
	n.neglectTimers()
	text := n.must("GET", "/metrics", "")
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("%v %v", problems, err)
	}
	for _, want := range []string{
		`lockstep_transactions_total{group="bank",outcome="committed"} 1`, `lockstep_transaction_seconds_count{group="bank"} 1`,
		`lockstep_raft_leader{group="bank"} 1`, `lockstep_peer_available{peer="n1"} 1`, `lockstep_group_copies_available{group="bank"} 1`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("/metrics lacks %s", want)
		}
	}
	// These appear only after their first event.
	later := []string{"lockstep_policy_failures_total", "lockstep_scrub_verdict_time_seconds", "lockstep_job_failed", "lockstep_rollout_failed", "lockstep_job_due_time_seconds", "lockstep_peer_certificate_end_time_seconds"}
	later = append(later, "lockstep_standby_copies", "lockstep_standby_lag_seconds") // these need a standby site
	later = append(later, "lockstep_mirror_delay_seconds", "lockstep_mirror_failing")
	name := regexp.MustCompile(`\b(lockstep|process|go)_\w+`)
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		raw, err := os.ReadFile(monitoring + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, asked := range name.FindAllString(string(raw), -1) {
			if !strings.Contains(text, "\n"+asked) && !slices.Contains(later, asked) {
				t.Errorf("%s asks for %s, which a node does not have", file, asked)
			}
		}
	}
	n.must("DELETE", "/v1/groups/bank", "")
	wait.Until(t, "the series of a deleted group are gone", func() ([]string, bool) {
		left := regexp.MustCompile(`.*group="bank".*`).FindAllString(n.must("GET", "/metrics", ""), -1)
		return left, len(left) == 0
	})
}

// Every alert says what to do first.
func TestAlertsHaveRunbooks(t *testing.T) {
	raw, err := os.ReadFile(monitoring + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Labels      map[string]string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		t.Fatal(err)
	}
	for _, g := range doc.Groups {
		for _, r := range g.Rules {
			if r.Annotations["summary"] == "" || r.Annotations["runbook"] == "" || r.Labels["severity"] == "" {
				t.Errorf("%s has no summary, no runbook or no severity", r.Alert)
			}
		}
	}
	dashboard, err := os.ReadFile(monitoring + "dashboard.json")
	if err != nil || !json.Valid(dashboard) {
		t.Errorf("dashboard.json is not valid JSON: %v", err)
	}
}
