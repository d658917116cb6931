package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/router/client"
)

// lockstep cluster restart is killed at the second node and repeated, under load, with TLS and tokens.
// The fourth node makes votes on the catalog move. The run checks that nothing acknowledged is lost.
func TestSlowARestartOfTheClusterContinuesAfterAKill(t *testing.T) {
	ctx := benchtest.Context(t)
	var restarted []string
	restartAll := func(ctx context.Context, d *day) (string, error) {
		if _, err := d.cluster.Client().DrainNode(ctx, "n4", false, true); err != nil {
			return "", err
		}
		first, kill := context.WithCancel(ctx)
		defer kill()
		restart := func(n *cluster.Node) error {
			if restarted = append(restarted, n.Name); n.Name == "n2" {
				kill()
			}
			return fault.Restart(d.cluster, n)
		}
		steps, err := d.clusterRestart(first, restart)
		if first.Err() == nil {
			return "", fmt.Errorf("it ended before the kill: %w", err)
		}
		more, err := d.clusterRestart(ctx, restart)
		t.Log(steps, more)
		if err != nil {
			return "", err
		}
		var list struct{ Nodes []client.NodeDetail }
		asked, err := d.cluster.ClientOf(d.cluster.Servers()[0])
		if err != nil {
			return "", err
		}
		defer asked.Close()
		doc, err := asked.Nodes(ctx)
		if err != nil {
			return "", err
		}
		err = json.Unmarshal(doc, &list)
		for _, n := range list.Nodes {
			if (n.Status == "drained") != (n.Name == "n4") || len(n.Labels) > 0 {
				t.Errorf("%s is %s, with the labels %v", n.Name, n.Status, n.Labels)
			}
		}
		return "", err
	}
	cfg := DayConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "day", TLS: true, Auth: true},
		Upgrade: benchtest.Program(t), Connections: 2, Accounts: 100, Rows: 1, ReplaceAfter: time.Minute, Seed: 1,
		nodes: 4, events: []dayEvent{{"restart", restartAll}},
	}
	result, err := cfg.start(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"n1", "n2", "n3", "n4"}; !slices.Equal(restarted, want) || result.Transfers == 0 {
		t.Errorf("restarted %v during %d transfers, want %v", restarted, result.Transfers, want)
	}
}
