package trial

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
)

// restartRequest begins the line with which the command of lockstep cluster restart asks bench for a
// restart. Only bench can start the nodes' processes.
const restartRequest = "bench-restarts "

// upgradeByCommand upgrades the nodes with lockstep cluster restart.
func upgradeByCommand(ctx context.Context, d *day) (string, error) {
	d.cluster.SetBinary(d.Upgrade)
	restarts := 0
	_, err := d.clusterRestart(ctx, func(n *cluster.Node) error {
		restarts++
		return fault.Restart(d.cluster, n)
	})
	if nodes := len(d.cluster.Nodes()); err == nil && restarts != nodes {
		err = fmt.Errorf("lockstep cluster restart made %d restarts for %d nodes", restarts, nodes)
	}
	return fmt.Sprintf("lockstep cluster restart restarted %d nodes", restarts), err
}

// clusterRestart runs lockstep cluster restart, calls restart for it, and returns its steps. The command
// knows only the first node, so it must do without a server for a while. It is killed when ctx ends.
func (d *day) clusterRestart(ctx context.Context, restart func(*cluster.Node) error) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, d.Upgrade, "cluster", "restart", "--step-timeout", cluster.StartTime.String(), "--exec", "echo "+restartRequest+"{node}")
	cmd.Env = d.cluster.Environment(d.cluster.Servers()[0])
	pipe, err := cmd.StderrPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", fmt.Errorf("starting lockstep cluster restart: %w", err)
	}
	var steps strings.Builder
	for lines := bufio.NewScanner(pipe); err == nil && lines.Scan(); {
		fmt.Fprintln(&steps, lines.Text())
		name, asked := strings.CutPrefix(lines.Text(), restartRequest)
		if !asked {
			d.Progress("upgrade: " + lines.Text())
			continue
		}
		var n *cluster.Node
		if n, err = d.cluster.Node(name); err == nil {
			err = restart(n)
		}
	}
	if err != nil {
		cancel()
	}
	if err = errors.Join(err, cmd.Wait()); err != nil {
		err = fmt.Errorf("lockstep cluster restart: %w\n%s", err, &steps)
	}
	return steps.String(), err
}
