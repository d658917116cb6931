package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/bench/check"
	"lockstep/bench/load"
	"lockstep/bench/speed"
	"lockstep/bench/stats"
	"lockstep/bench/trial"
	"lockstep/txlog/testkit/ports"
)

// Usage errors have a different exit code than failed runs, and start nothing.
func TestUsage(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	nobody, err := ports.TakeAddress()
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range []struct {
		args string
		code int
		says string
	}{
		{"--help", exitDone, ""},
		{"chaos --help", exitDone, ""},
		{"flood", exitUsage, "unknown command"},
		{"throughput --speed 9", exitUsage, "unknown flag"},
		{"throughput --workload mine", exitUsage, "there are transfer, sql, groups, across, read, "},
		{"throughput -o yaml", exitUsage, "must be json or table"},
		{"failover --fault partition --server " + nobody, exitUsage, "fault partition"},
		{"failover --fault kill --server " + nobody, exitUsage, "leave the servers out"},
		{"failover --application --server " + nobody, exitUsage, "leave the servers out"},
		{"failover --application --fault pause", exitUsage, "[application fault]"},
		{"idle --groups 0", exitUsage, "groups 0: must be 1 to"},
		{"chaos --batch 1", exitUsage, "batch 1"},
		{"network --fault flood", exitUsage, "fault \"flood\": there are partition,"},
		{"network --loss 5", exitUsage, "loss 5"},
		{"sites --only flood", exitUsage, "there are latency, lag,"},
		{"sites --data much", exitUsage, "--data"},
		{"sites --groups 1", exitUsage, "groups 1: must be 2 to"},
		{"backup --turns 0", exitUsage, "only with --kills 0 and --data"},
		{"moves --groups 0 --many 0", exitUsage, "one above 0"},
		{"moves --connections 8", exitUsage, "each of the 16 groups needs one"},
		{"backup --data much", exitUsage, "--data"},
		{"erase --before 1h", exitUsage, "must be at most 10m"},
		{"report nowhere", exitUsage, "reading the result nowhere"},
		{"throughput --workload certify --rate 9", exitUsage, "--rate does not apply to certify"},
		{"throughput --workload certify --client go", exitUsage, "--client does not apply to certify"},
		{"throughput --client rust", exitUsage, "run other clients with --program"},
		{"throughput --client go --batch 2", exitUsage, "leave --batch out"},
		{"throughput --client go --spread", exitUsage, "leave --spread and --at-primary out"},
		{"throughput --client go --workload ycsb-a", exitUsage, "choose another workload"},
		{"throughput --client go --workload across", exitUsage, "choose another workload"},
		{"throughput --client go --program load", exitUsage, "leave --client out"},
		{"throughput --program load --rate 9", exitUsage, "--rate and --repeat out"},
		{"throughput --program load --tls", exitUsage, "--tls and --auth out"},
		{"throughput --spread --at-primary", exitUsage, "leave one out"},
		{"compare --contended 1", exitUsage, "contended 1"},
		{"compare --peers oracle", exitUsage, "there are etcd, "},
		{"compare --peers etcd", exitUsage, "etcd is not installed"},
		{"compare --only writes", exitUsage, "there are single, "},
		{"compare --only reads --kills 3", exitUsage, "disagree about the row failover"},
		{"compare --only large --large 0", exitUsage, "disagree about the row large"},
		{"compare --only reads --rows 100", exitUsage, "disagree about the row tables"},
		{"compare --only tables --scale 0.5", exitUsage, "disagree about the row shop"},
		{"compare --only tables --peers none", exitUsage, "the row tables needs the peer postgresql"},
		{"compare --warehouses 1 --peers none", exitUsage, "the row shop needs the peer postgresql"},
		{"compare --rows 5 --peers none", exitUsage, "rows 5: must be at least 20"},
		{"compare --memory 1MiB --peers none", exitUsage, "must be at least 256MiB"},
		{"compare --scale 2 --peers none", exitUsage, "scale 2"},
		{"compare --large 1", exitUsage, "the large row: "},
		{"throughput --program load --workload read --consistency local", exitUsage, "leave --consistency out"},
		{"compare --repeat 0", exitUsage, "repeat 0"},
		{"throughput", exitFailed, "no lockstep program, neither " + string(filepath.Separator)},
	} {
		var out, errs bytes.Buffer
		if code := run(strings.Fields(one.args), &out, &errs); code != one.code || !strings.Contains(errs.String(), one.says) {
			t.Errorf("bench %s: exit code %d\n%s", one.args, code, errs.String())
		}
		if one.code != exitDone && out.Len() > 0 {
			t.Errorf("bench %s writes to standard output: %s", one.args, out.String())
		}
	}
}

func TestHelpShowsASwitchWithoutAValue(t *testing.T) {
	var out, errs bytes.Buffer
	code := run([]string{"erase", "--help"}, &out, &errs)
	if help := out.String(); code != exitDone || !strings.Contains(help, "--tls  ") || strings.Contains(help, "true|false") {
		t.Errorf("exit code %d\n%s", code, help)
	}
}

// Scripts rely on these fields of bench throughput -o json. If a check fails, the run fails and
// reports no throughput.
func TestResults(t *testing.T) {
	rate, ms := 12345.678, 1.25
	good := &speed.Throughput{
		Workload: "transfer", Connections: 4, Batch: 1, Figures: stats.Figures{PerSecond: &rate, P50: &ms, P99: &ms}, Yardstick: &rate,
		Notes:  []string{"other programs had 30% of this machine", "and: so on"},
		Checks: check.Results{{Name: "money_conserved", OK: true, Detail: "5 accounts hold 50"}},
	}
	var out, errs bytes.Buffer
	a := &app{out: &out, err: &errs}
	if err := a.show("json", good, nil); err != nil {
		t.Fatal(err)
	}
	var doc map[string]any
	if err := json.Unmarshal(out.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"workload", "connections", "batch", "tx_per_second", "p50_ms", "p99_ms", "errors", "checks", "yardstick_per_second"} {
		if _, ok := doc[name]; !ok {
			t.Errorf("no %s in %s", name, out.String())
		}
	}
	out.Reset()
	if err := a.show("table", good, nil); err != nil {
		t.Fatal(err)
	}
	const table = `workload              transfer
connections           4
batch                 1
tx per second         12345.68
p50 ms                1.25
p99 ms                1.25
errors                0
yardstick per second  12345.68
notes                 other programs had 30% of this machine; and: so on
money conserved       ok: 5 accounts hold 50
`
	if out.String() != table {
		t.Errorf("the table is\n%s", out.String())
	}

	out.Reset()
	network := &trial.Network{
		Profile: "lan", Nodes: 3,
		Faults: []trial.NetworkEffect{
			{Fault: "partition", Primary: "n1", Next: "n2", Before: 1234.56, Span: load.Span{Seconds: 8, PerSecond: 640.2, Gap: 82.5, Errors: map[string]int64{"outcome_unknown": 2}}},
			{Fault: "delay", Primary: "n2", Next: "n2", Before: 1300, Span: load.Span{Seconds: 8}},
		},
		Checks: good.Checks,
	}
	if err := a.show("table", network, nil); err != nil {
		t.Fatal(err)
	}
	const lists = `profile                    lan
nodes                      3
connections                0
transfers                  0
unknown outcomes           0
unknown outcomes resolved  0
history operations         0

fault      primary  next  before per second  seconds  tx per second  gap ms  slowest ms  errors             packets missing  heal gap ms  ready ms  after per second
partition  n1       n2    1234               8        640            82.50   0           outcome_unknown 2  0                0            0         0
delay      n2       n2    1300               8        0              0       0           -                  0                0            0         0

money conserved  ok: 5 accounts hold 50
`
	if out.String() != lists {
		t.Errorf("the tables are\n%s", out.String())
	}

	out.Reset()
	bad := &speed.Throughput{Checks: check.Results{{Name: "money_conserved", Detail: "5 accounts hold 49"}}}
	failure := bad.Checks.Failure()
	var checks *check.Error
	if err := a.show("table", bad, failure); !errors.As(err, &checks) || !strings.Contains(err.Error(), "5 accounts hold 49") {
		t.Errorf("failed with %v", err)
	}
	if strings.Contains(out.String(), "second") || !strings.Contains(out.String(), "FAILED") {
		t.Errorf("the table is\n%s", out.String())
	}
}
