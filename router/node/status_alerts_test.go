package node_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.yaml.in/yaml/v3"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/testkit/alerts"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

var fireAlerts = flag.Bool("alerts", false, "inject faults and wait for their alerts in a real Prometheus (make alerts)")

// alertDelay replaces the delays of the rules. It is longer than an election or a handover, so a
// fault must last.
const alertDelay = "8s"

const emptyTransaction = `{"steps": []}`

// alertCase is a fault in a cluster of three, in which n1 is the bank's primary.
type alertCase struct {
	name string
	// fires lists alerts that must be silent before the fault and fire after it. always lists those
	// whose condition holds from the start.
	fires, always []string
	// lowered replaces thresholds that would take too much time or load to reach.
	lowered [][2]string
	config  func(*node.Config)
	// once causes the fault. repeat runs until the alerts fire.
	once, repeat func(*faultyCluster)
}

var scrubInSeconds = [][2]string{{"verdict_time_seconds) > 3 * 86400", "verdict_time_seconds) > 10"}, {"offset 3d", "offset 10s"}}

// sinceErasure moves the clocks of one case.
var sinceErasure atomic.Int64

var alertCases = []alertCase{{
	name:    "no node may run a scheduled job",
	fires:   []string{"LockstepJobOverdue"},
	lowered: [][2]string{{"due_time_seconds) > 3600", "due_time_seconds) > 3"}},
	once: func(c *faultyCluster) {
		c.n1.must("POST", "/v1/tasks/verify/run?group=bank", "")
		c.loseVerifier()
	},
}, {
	// A job that never ran has no due time in the past, so another alert must cover it.
	name:  "no node may run a job that never ran",
	fires: []string{"LockstepTaskVacant"},
	once:  (*faultyCluster).loseVerifier,
}, {
	name:   "the only node that backs up the cluster is lost",
	fires:  []string{"LockstepClusterBackupOverdue"},
	config: shipsAt("n3"),
	once:   func(c *faultyCluster) { c.n3.crash() },
}, {
	name:  "the cluster's backup can't be written",
	fires: []string{"LockstepClusterBackupOverdue", "LockstepClusterBackupUnchecked"},
	lowered: [][2]string{
		{"> lockstep_cluster_backup_max_age_seconds", "> lockstep_cluster_backup_max_age_seconds / 6"},
		{"> lockstep_cluster_backup_check_max_age_seconds", "> 10 and lockstep_cluster_backup_check_max_age_seconds"},
	},
	config: func(cfg *node.Config) {
		shipsAt("n3")(cfg)
		cfg.BackupCheck = time.Second
	},
	once: func(c *faultyCluster) {
		wait.Until(c.n1.t, "a file replaces the folder for backups", func() (error, bool) {
			err := errors.Join(os.RemoveAll(c.backups), os.WriteFile(c.backups, nil, 0o600))
			return err, err == nil
		})
	},
	repeat: func(c *faultyCluster) { c.n1.must("POST", transactions, emptyTransaction) },
}, {
	name:   "no node may run a deployed program",
	fires:  []string{"LockstepRolloutFailed"},
	config: func(cfg *node.Config) { cfg.OpenDeploy = true },
	once:   func(c *faultyCluster) { c.n1.deploy("bank", "mailer", sleeper) },
}, {
	name:   "a mirror's PostgreSQL is down",
	config: func(cfg *node.Config) { cfg.MirrorTargets = map[string]string{"warehouse": "host=" + cfg.Data} },
	fires:  []string{"LockstepMirrorBehind"},
	once:   func(c *faultyCluster) { c.n1.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, "")) },
}, {
	name:    "a consumer fails and its topic fills up",
	fires:   []string{"LockstepTopicNearlyFull", "LockstepConsumerBehind", "LockstepDeadLetters"},
	lowered: [][2]string{{"oldest_seconds) > 900", "oldest_seconds) > 3"}},
	once:    func(c *faultyCluster) { c.n1.neglectTopic() },
}, {
	name:    "files fill their quota",
	fires:   []string{"LockstepFilesNearlyFull"},
	lowered: [][2]string{{"quota_bytes > 0)) > 0.8", "quota_bytes > 0)) > 0"}},
	once:    func(c *faultyCluster) { c.n1.must("PUT", "/v1/groups/bank/files/a", "{}") },
}, {
	name:  "a group reaches its quota",
	fires: []string{"LockstepGroupNearlyFull", "LockstepGroupFull"},
	once: func(c *faultyCluster) {
		c.n1.must("PUT", "/v1/groups/bank/files/a", "{}")
		c.n1.must("PUT", "/v1/groups/bank/settings", `{"quota": "1B"}`)
	},
}, {
	name:    "timers fail, fall behind and stay paused",
	fires:   []string{"LockstepScheduleFailing", "LockstepDelayedCallsFailed", "LockstepTimersBehind", "LockstepTimersPaused"},
	lowered: [][2]string{{"timers_behind_seconds) > 300", "timers_behind_seconds) > 3"}},
	once:    func(c *faultyCluster) { c.n1.neglectTimers() },
}, {
	name:  "no node can take a lost copy",
	fires: []string{"LockstepMoveBlocked"},
	once: func(c *faultyCluster) {
		c.n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
		c.n3.crash()
	},
}, {
	name:  "a coordinator is lost during a hold",
	fires: []string{"LockstepTransactionInDoubt"},
	once: func(c *faultyCluster) {
		c.n1.createRegions("n3", "n1")
		c.n1.must("POST", euTransactions, bothDeposits(`"hold": "1m"`, "5"))
		c.n3.crash()
	},
}, {
	name:  "wrong clock and little disk space",
	fires: []string{"LockstepClockWrong", "LockstepDiskScarce"},
	once: func(c *faultyCluster) {
		c.clock.off.Store(int64(-time.Minute))
		c.diskUsed.Store(93)
	},
}, {
	name:  "one copy draws other random values",
	fires: []string{"LockstepCopyDiverged"},
	once: func(c *faultyCluster) {
		c.random[2].on.Store(true)
		c.n1.must("POST", transactions, drawing)
		c.n1.until("n3 differs", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Divergence != nil })
		c.random[2].on.Store(false)
		c.n1.rebuilt("n3") // the alert must outlast the repair
	},
}, {
	name:  "no copy can execute a transaction",
	fires: []string{"LockstepGroupHeld", "LockstepOutcomesUnknown", "LockstepServerFaults"},
	config: func(cfg *node.Config) {
		node.Defect(cfg, "bank", func() bool { return true })
	},
	once: func(c *faultyCluster) {
		c.n1.must("POST", transactions, `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 0}}`)
		c.n1.ask("POST", transactions+"?timeout=1", "application/json", []byte(`{"procedure": "close", "params": {"id": "a"}}`))
	},
	repeat: func(c *faultyCluster) {
		c.n1.ask("POST", transactions+"?timeout=1", "application/json", []byte(emptyTransaction))
	},
}, {
	name:  "a copy hangs under load",
	fires: []string{"LockstepCopyLagging"},
	once: func(c *faultyCluster) {
		c.delay[2].Store(int64(time.Hour))
		for range 21 {
			c.n1.ask("POST", transactions, "application/x-ndjson", []byte(strings.Repeat(emptyTransaction+"\n", 1000)))
		}
	},
}, {
	name:  "the standby hangs",
	fires: []string{"LockstepStandbyBehind"},
	once: func(c *faultyCluster) {
		c.makeStandby()
		c.delay[2].Store(int64(time.Hour))
		c.n1.must("POST", transactions, emptyTransaction)
	},
}, {
	name:  "the standby site is lost",
	fires: []string{"LockstepStandbyNoCopy"},
	once: func(c *faultyCluster) {
		c.makeStandby()
		c.n3.crash()
	},
}, {
	name:  "a site starts while the other one is down",
	fires: []string{"LockstepNodeFenced"},
	once: func(c *faultyCluster) {
		c.makeStandby()
		each([]*member{c.n1, c.n2, c.n3}, (*member).crash)
		c.n1.start()
	},
}, {
	name:  "an erasure isn't done after two days",
	fires: []string{"LockstepErasureOverdue"},
	config: func(cfg *node.Config) {
		sinceErasure.Store(0)
		cfg.Overrides.Wall = func() time.Time { return time.Now().Add(time.Duration(sinceErasure.Load())) }
	},
	once: func(c *faultyCluster) {
		c.n1.must("POST", "/v1/groups/bank/erasure", "")
		sinceErasure.Store(int64(48 * time.Hour))
	},
}, {
	name:  "a policy excludes a copy's node, and two votes share a zone",
	fires: []string{"LockstepCopyForbidden", "LockstepMajorityInOneZone"},
	once: func(c *faultyCluster) {
		c.n1.must("POST", "/v1/groups", `{"name": "pair", "nodes": ["n1", "n2"], "settings": {"moves": "manual"}}`)
		for name, zone := range map[string]string{"n1": "a", "n2": "a", "n3": "b"} {
			c.n1.must("PATCH", "/v1/nodes/"+name, fmt.Sprintf(`{"labels": {"zone": %q}}`, zone))
		}
		c.n1.must("PUT", "/v1/policies/a", `{"policy": "a", "task": "copy", "groups": "group.name == 'bank'", "require": ["node.labels.zone == 'a'"]}`)
	},
}, {
	name:  "the preferred primary is slow",
	fires: []string{"LockstepPrimaryMisplaced"},
	once: func(c *faultyCluster) {
		c.delay[2].Store(int64(200 * time.Millisecond))
		for range 50 {
			c.n1.must("POST", transactions, emptyTransaction)
		}
		c.n1.must("PUT", "/v1/policies/third", `{"policy": "third", "task": "primary", "prefer": [{"expr": "node.name == 'n3'", "weight": 10}]}`)
	},
	repeat: func(c *faultyCluster) { c.n1.must("POST", transactions, emptyTransaction) },
}, {
	// A copy with entries to execute doesn't stand for election.
	name:  "the primary dies while the other copies hang",
	fires: []string{"LockstepGroupNoPrimary"},
	once: func(c *faultyCluster) {
		c.delay[1].Store(int64(time.Hour))
		c.delay[2].Store(int64(time.Hour))
		for range 10 {
			c.n1.must("POST", transactions, emptyTransaction)
		}
		c.n1.crash()
	},
}, {
	name:  "many clients and slow execution",
	fires: []string{"LockstepTransactionsSlow", "LockstepOverloaded"},
	once: func(c *faultyCluster) {
		for i := range c.delay {
			c.delay[i].Store(int64(600 * time.Millisecond))
		}
	},
	repeat: func(c *faultyCluster) { c.burst(400) },
}, {
	name:    "scrubs stop",
	fires:   []string{"LockstepNotScrubbed"},
	lowered: scrubInSeconds,
	config:  func(cfg *node.Config) { cfg.ScrubEvery = time.Second },
	once: func(c *faultyCluster) {
		c.n1.awaitMetric("lockstep_scrub_verdict_time_seconds{")
		c.delay[1].Store(int64(time.Hour))
		c.delay[2].Store(int64(time.Hour))
	},
}, {
	name:    "scrubs never ran",
	always:  []string{"LockstepNotScrubbed"},
	lowered: scrubInSeconds,
}, {
	// The test can't slow down the disk, so it lowers the thresholds to what a healthy disk reaches.
	// This only shows that the rules match the real metrics.
	name:    "large writes",
	fires:   []string{"LockstepStoreBehind"},
	always:  []string{"LockstepDiskSlow"},
	lowered: [][2]string{{"sublevels) > 15", `sublevels{group="bank"}) > 0`}, {"write_seconds_bucket[5m]))) > 0.1", "write_seconds_bucket[5m]))) > 0.0001"}},
	config:  func(cfg *node.Config) { cfg.MemTableBytes = 4 << 20 },
	repeat: func(c *faultyCluster) {
		c.n1.must("POST", transactions, fmt.Sprintf(`{"steps": [], "params": {"p": %q}, "return": "params.p"}`, strings.Repeat("x", 30_000)))
	},
}}

// faultyCluster holds the switches for faults. Arrays have one element for each node.
type faultyCluster struct {
	n1, n2, n3 *member
	targets    []string
	backups    string          // n3's folder for them
	clock      wrongClock      // of n3
	diskUsed   atomic.Uint64   // percent of every disk
	delay      [3]atomic.Int64 // extra time to execute an entry of the bank
	random     [3]divider
}

func startFaulty(t *testing.T, config func(*node.Config)) *faultyCluster {
	c := &faultyCluster{}
	ended := t.Context().Done()
	nodes := checked(t, func(name string, cfg *node.Config) {
		i := len(c.targets)
		c.targets = append(c.targets, cfg.HTTP)
		cfg.CheckEvery, cfg.ScrubEvery = time.Second, 0
		if name == "n3" {
			node.SetClock(cfg, c.clock.now)
		}
		node.Disk(cfg, func() (free, total uint64) { return (100 - c.diskUsed.Load()) << 30, 100 << 30 })
		node.Plant(cfg, "bank", func(cmd []byte) []byte {
			select {
			case <-time.After(time.Duration(c.delay[i].Load())):
			case <-ended:
			}
			return c.random[i].change(1)(cmd)
		})
		if config != nil {
			config(cfg)
		}
		c.backups = cfg.BackupDir
	})
	c.n1, c.n2, c.n3 = nodes[0], nodes[1], nodes[2]
	c.n1.lead()
	return c
}

// shipsAt lets one node back up the cluster continuously.
func shipsAt(name string) func(*node.Config) {
	return func(cfg *node.Config) {
		if cfg.Name == name {
			cfg.BackupDir, cfg.BackupCluster = filepath.Join(filepath.Dir(cfg.Data), "vault"), "continuous"
		}
	}
}

// loseVerifier schedules a job that only n3 may run, and crashes n3.
func (c *faultyCluster) loseVerifier() {
	c.n1.must("PUT", "/v1/policies/third", `{"policy": "third", "task": "verify", "schedule": "* * * * *", "require": ["node.name == 'n3'"]}`)
	c.n3.crash()
}

// makeStandby makes n3 the standby site of the others.
func (c *faultyCluster) makeStandby() {
	for name, site := range map[string]string{"n1": "east", "n2": "east", "n3": "west"} {
		c.n1.must("PATCH", "/v1/nodes/"+name, fmt.Sprintf(`{"labels": {"site": %q}}`, site))
	}
	c.n1.settle("PUT", "/v1/sites/west/standby", "")
}

// burst sends transactions at the same time and waits for their answers, which may be refusals.
func (c *faultyCluster) burst(clients int) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			rs, err := client.Post(c.n1.url(transactions), "application/json", strings.NewReader(emptyTransaction))
			if status, _, err := readWhole(rs, err); status == 0 { // any answer will do: only the metrics matter
				c.n1.t.Error(err)
			}
		})
	}
	all.Wait()
}

// Every alert needs a case, here or in cmd/lockstep. The cases here only run with -alerts.
func TestSlowAlertsFire(t *testing.T) {
	covered := slices.Concat(alerts.Mistakes, alerts.NodeLost, alerts.MajorityLost, alerts.AllLost)
	for _, a := range alertCases {
		covered = slices.Concat(covered, a.fires, a.always)
		rules := alerts.Rules(t, monitoring+"alerts.yaml", alertDelay, a.lowered...)
		if *fireAlerts {
			t.Run(a.name, func(t *testing.T) { a.run(t, rules) })
		}
	}
	if !*fireAlerts {
		t.Run("faults", func(t *testing.T) { t.Skip("only the rules were checked; make alerts injects the faults") })
	}
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(alerts.Rules(t, monitoring+"alerts.yaml", alertDelay), -1) {
		if !slices.Contains(covered, m[1]) {
			t.Errorf("no test triggers %s: add a case to alertCases and run make alerts", m[1])
		}
	}
}

func (a alertCase) run(t *testing.T, rules string) {
	t.Parallel()
	c := startFaulty(t, a.config)
	prometheus := alerts.Start(t, rules, c.targets, "scrape_interval: 3s", "scrape_timeout: 3s") // the machine may be busy
	prometheus.Silent(a.fires)
	if a.once != nil {
		a.once(c)
	}
	prometheus.Fires(slices.Concat(a.fires, a.always), func() {
		if a.repeat != nil {
			a.repeat(c)
		}
	})
}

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
	later = append(later, "lockstep_erasure_overdue")
	later = append(later, "lockstep_quota_limit_bytes", "lockstep_quota_used_bytes") // these need a quota
	later = append(later, "lockstep_mirror_delay_seconds", "lockstep_mirror_failing")
	later = append(later, "lockstep_cluster_backup_age_seconds", "lockstep_cluster_backup_max_age_seconds") // these need backup.cluster
	later = append(later, "lockstep_cluster_backup_check_age_seconds", "lockstep_cluster_backup_check_max_age_seconds")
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
