package trial

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/wire"
)

// This is a short form of "bench network": a partition of the primary and a loss in one direction.
// Clients reach both sides all the time. No transaction may be lost or executed twice, and a node
// without a majority may not answer linearizable reads, which the history would show.
func TestSlowNetworkFaultsLoseNothing(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunNetwork(ctx, NetworkConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "chaos"},
		Faults:  []string{"partition", "one-way-in"}, Time: 3 * time.Second, Delay: time.Second, Loss: 0.05, Flap: time.Second,
		Connections: 6, Accounts: 100, Seed: 1,
	})
	if errors.Is(err, wire.ErrUnavailable) {
		if !strings.Contains(err.Error(), "run it as root") && !strings.Contains(err.Error(), "/dev/net/tun") {
			t.Errorf("the error contains no remedy: %v", err)
		}
		t.Skipf("network namespaces aren't supported here, so only the error was tested: %v", err)
	}
	runtest.Passed(t, result, err)
	if len(result.Faults) != 2 || len(result.Sightings) != 6 || result.Operations == 0 || result.Unknown != result.Resolved {
		t.Fatalf("%d faults, %d sightings, %d operations in the history, %d of %d unknown outcomes resolved",
			len(result.Faults), len(result.Sightings), result.Operations, result.Resolved, result.Unknown)
	}
	for _, e := range result.Faults {
		// An election takes 200 ms, but more on a busy machine.
		if e.Gap >= 3000 || e.PerSecond == 0 {
			t.Errorf("%s: the other nodes did not continue without the primary: %+v", e.Fault, e)
		}
		another := false
		for _, s := range result.Sightings {
			switch {
			case s.Fault != e.Fault:
			case s.Side == "primary" && s.Primary == s.Asked:
				t.Errorf("%s: a node without a majority still reports that it is the primary: %+v", s.Fault, s)
			case s.Side == "other":
				another = another || s.Primary != "" && s.Primary != e.Primary
			}
		}
		if !another {
			t.Errorf("%s: no other node reports a new primary instead of %s: %+v", e.Fault, e.Primary, result.Sightings)
		}
	}
}

// Validate rejects invalid fields.
func TestNetworkRefusals(t *testing.T) {
	good := NetworkConfig{Time: 2 * time.Second, Delay: time.Millisecond, Loss: 0.1, Flap: time.Second, Connections: 1, Accounts: 2}
	with := func(change func(*NetworkConfig)) error {
		c := good
		change(&c)
		return c.Validate()
	}
	for want, err := range map[string]error{
		`fault "flood": there are partition`: with(func(c *NetworkConfig) { c.Faults = []string{"loss", "flood"} }),
		"time 500ms":                         with(func(c *NetworkConfig) { c.Time = time.Second / 2 }),
		"delay 1m0s":                         with(func(c *NetworkConfig) { c.Delay = time.Minute }),
		"loss 5":                             with(func(c *NetworkConfig) { c.Loss = 5 }),
		"flap 3s":                            with(func(c *NetworkConfig) { c.Flap = 3 * time.Second }),
		"connections 0":                      with(func(c *NetworkConfig) { c.Connections = 0 }),
		"leave the servers out":              with(func(c *NetworkConfig) { c.Cluster.Servers = []string{"127.0.0.1:1"} }),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if err := with(func(c *NetworkConfig) { c.Faults = NetworkFaults() }); err != nil {
		t.Error(err)
	}
}

// linksOf returns the conditions that a fault sets on the links between three hosts.
func linksOf(t *testing.T, name string) (pairs []string) {
	t.Helper()
	cfg := NetworkConfig{Delay: time.Second, Loss: 0.5, Flap: time.Hour}
	f, err := harness.Find("fault", name, cfg.faults())
	if err != nil {
		t.Fatal(err)
	}
	net := &recordedNet{hosts: 3, now: map[[2]int]wire.Condition{}}
	stop := f.impose(net, 2)
	stop()
	for pair, c := range net.now {
		if c != (wire.Condition{}) {
			pairs = append(pairs, string(rune('0'+pair[0]))+string(rune('0'+pair[1])))
		}
	}
	slices.Sort(pairs)
	return pairs
}

// recordedNet records the conditions.
type recordedNet struct {
	hosts int
	now   map[[2]int]wire.Condition
}

func (n *recordedNet) Hosts() int                         { return n.hosts }
func (n *recordedNet) Set(from, to int, c wire.Condition) { n.now[[2]int{from, to}] = c }

// Each fault affects only the links that its name suggests, and none to the clients.
func TestFaultsAffectOnlyTheirLinks(t *testing.T) {
	for name, want := range map[string]string{
		"partition":    "12 21 23 32",
		"one-way-in":   "12 32",
		"one-way-out":  "21 23",
		"partial":      "23 32",
		"flap":         "12 21 23 32",
		"loss":         "12 13 21 23 31 32",
		"delay":        "12 13 21 23 31 32",
		"slow-primary": "12 21 23 32",
	} {
		if got := strings.Join(linksOf(t, name), " "); got != want {
			t.Errorf("fault %s affects %s, want %s", name, got, want)
		}
	}
}
