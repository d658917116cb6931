package trial

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/wire"
	"lockstep/router/client"
)

const (
	// longestPauseOfStorm limits how long a process is paused, longestOfStorm all other faults.
	// Including the recovery, both are below a client's patience.
	longestPauseOfStorm = 30 * time.Second
	longestOfStorm      = 10 * time.Second
	// operationTime is how long an operator retries an operation while faults are injected.
	operationTime = 20 * time.Second
	// oldFolder starts a node three times, and compares all copies as often. It would use up a storm
	// of less than oldFolderFrom, which therefore has it only on request.
	oldFolder     = "old-folder"
	oldFolderFrom = 2 * time.Minute
)

// realm is what a fault affects. Only faults of processes affect several nodes at a time.
type realm int

const (
	processes realm = iota
	network         // needs network namespaces
	disks           // needs small disks
	syncs           // needs disk syncs that can be delayed
	clocks          // needs a clock for each process
	memory
	files     // of a stopped node
	operators // not a fault, but an operator's action
)

// strokeFunc begins a stroke. It returns a function that ends the stroke, nil if it has ended.
type strokeFunc func(context.Context, *storm, Stroke) (end func() error, what string, err error)

// stormFault is a kind of stroke.
type stormFault struct {
	name  string
	realm realm
	most  int  // the most nodes that it affects
	lasts bool // for a random time
	do    strokeFunc
}

func (f stormFault) String() string { return f.name }

// atMost returns the longest duration of the fault, which must be below a client's patience.
func (f stormFault) atMost() time.Duration {
	if f.name == "pause" {
		return longestPauseOfStorm
	}
	return longestOfStorm
}

// victims draws the number of affected nodes, usually one.
func (f stormFault) victims(random *rand.Rand) int {
	if f.most <= 1 || random.IntN(2) == 0 {
		return min(f.most, 1)
	}
	return 1 + random.IntN(f.most)
}

// StormFaults returns the names of the kinds of strokes.
func StormFaults() []string { return harness.Names(stormFaults()) }

// stormFaults returns the kinds of strokes. The plan of a seed depends on their order.
func stormFaults() []stormFault {
	onAllLinks := func(name string, c wire.Condition) stormFault {
		return stormFault{name, network, 0, true, linkFault(fault.Everywhere(c))}
	}
	return []stormFault{
		{"kill", processes, stormNodes, true, nodeFault(fault.Kill)},
		{"pause", processes, 2, true, nodeFault(fault.Pause)},
		{"restart", processes, 1, false, restartOne},
		{"disk-full", disks, 1, true, fillOne},
		{"sync-slow", syncs, 2, true, slowSyncs},
		{"sync-fail", syncs, 1, true, failSyncs},
		{"clock", clocks, stormNodes, true, jumpClocks},
		{"memory-low", memory, 1, true, leaveLittleMemory},
		{"memory-none", memory, 1, true, leaveNoMemory},
		{"damage-state", files, 1, false, damage("groups/*/v*/*.sst")},
		{"damage-log", files, 1, false, damage("raft/*/*/logdb-*/*.log", "raft/*/*/logdb-*/*.sst", "raft/*/*/*.large")},
		{"damage-snapshot", files, 1, false, damage("raft/*/*/snapshot*/*/*/*", "raft/*/*/snapshot*/*/*")},
		{"cut", network, 1, true, linkFault(fault.Cut)},
		{"deaf", network, 1, true, linkFault(fault.Deaf)},
		{"mute", network, 1, true, linkFault(fault.Mute)},
		{"halves", network, 2, true, linkFault(fault.Cut)},
		{"bridge", network, 1, true, linkFault(fault.Bridge)},
		onAllLinks("loss", wire.Condition{Loss: 0.1}),
		onAllLinks("delay", wire.Condition{Delay: 100 * time.Millisecond}),
		onAllLinks("twice", wire.Condition{Twice: 0.3}),
		onAllLinks("overtaken", wire.Condition{Late: 0.1}),
		onAllLinks("slow", wire.Condition{Rate: 200_000}),
		{"schema", operators, 0, false, changeSchemaOnce},
		{"move", operators, 0, false, withRoom(operate(moveCopy))},
		{"handover", operators, 0, false, operate(handOverPrimary)},
		{"task", operators, 0, false, operate(moveTask)},
		{"renew", operators, 1, false, withRoom(restoringResidents(renewOne))},
		{"standby", operators, 0, false, operate(renewStandby)},
		{"promote", operators, 0, false, operate(promoteStandby)},
		{"demote", operators, 0, false, operate(demotePrimary)},
		{oldFolder, files, 1, false, putOldFolderBack},
		{backupLoss, operators, 0, false, loseBackupFiles},
		{"shun", operators, 1, false, shunNode},
	}
}

// nodeFault aims a fault at the nodes of a stroke.
func nodeFault(begin fault.OfNodes) strokeFunc {
	return func(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
		heal, err := begin(s.cluster, s.nodes(k)...)
		return heal, "", err
	}
}

// restartOne stops a node regularly and restarts it, like an upgrade.
func restartOne(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	return nil, "", fault.Restart(s.cluster, s.nodes(k)[0])
}

// fillOne fills a node's disk. The node may stop because of that, and is then restarted.
func fillOne(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	if !s.Cluster.SmallDisks {
		return nil, leftOut + "disks can't be filled", nil
	}
	n := s.nodes(k)[0]
	s.suspect(n)
	free, err := fault.FillDisk(s.cluster, n)
	return func() error {
		if err := free(); err != nil {
			return err
		}
		return s.restart(n)
	}, "", err
}

// linkFault returns a fault that sets the links between nodes, and heals them at the end.
func linkFault(set fault.OfLinks) strokeFunc {
	return func(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
		net := s.cluster.Wire()
		if net == nil {
			return nil, leftOut + "there are no network namespaces", nil
		}
		before := wire.Missing(net)
		set(net, k.Nodes...)
		return func() error {
			s.missing.Add(wire.Missing(net) - before)
			net.Heal()
			return nil
		}, "", nil
	}
}

// operate makes an event of RunDay happen. During a storm it may fail.
func operate(event func(context.Context, *day) (string, error)) strokeFunc {
	return func(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
		limit := operationTime
		if k.Wave <= s.CalmWaves {
			limit = cluster.StartTime // it must succeed, and a busy machine copies slowly
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		what, err := event(ctx, s.day)
		if err != nil {
			what = s.refused(err)
		}
		return nil, what, nil
	}
}

// changeSchemaOnce adds an index to the accounts, or removes it.
func changeSchemaOnce(ctx context.Context, s *storm, _ Stroke) (func() error, string, error) {
	ctx, cancel := context.WithTimeout(ctx, operationTime)
	defer cancel()
	schema, what := trialSchema, "index removed"
	if s.indexed = !s.indexed; s.indexed {
		const checks = "    checks:\n"
		schema, what = strings.Replace(schema, checks, "    indexes:\n      by_balance: {columns: [balance, id]}\n"+checks, 1), "index added"
	}
	if _, err := s.cluster.Client().PutSchema(ctx, s.cluster.Group, []byte(schema), client.SchemaOptions{AllowBreaks: true}); err != nil {
		what = s.refused(err)
	}
	return nil, what, nil
}

// renewOne removes a node from the cluster, after its copies have been moved, and adds a new node
// with an empty folder in its place. Whatever other faults there are, both operations must end or
// fail.
func renewOne(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	n := s.nodes(k)[0]
	err := s.remove(ctx, n)
	var refused *cluster.RefusedError
	if errors.As(err, &refused) {
		_, undone := s.cluster.Request(ctx, "POST", cluster.NodePath(n.Name, "undrain"), map[string]any{})
		return nil, s.refused(err), undone
	}
	if err != nil {
		return nil, "", err
	}
	n.Stop()
	if err := s.cluster.Rejoin(n); err != nil {
		return nil, "", err
	}
	one, err := s.cluster.ClientOf(n.HTTP)
	if err != nil {
		return nil, "", err
	}
	defer one.Close()
	err = harness.Await(ctx, cluster.StartTime, "the new "+n.Name+" is ready", func(ctx context.Context) error { return one.Ready(ctx, n.HTTP) })
	return nil, fmt.Sprintf("%s removed, and a new %s joined", n.Name, n.Name), err
}

// remove moves a node's copies to other nodes, and removes the node.
func (s *storm) remove(ctx context.Context, n *cluster.Node) error {
	if err := s.evacuate(ctx, n); err != nil {
		return err
	}
	n.MayEnd(true)
	s.deployed.expectLeaving()
	_, err := s.cluster.Request(ctx, "DELETE", cluster.NodePath(n.Name), nil)
	if err != nil {
		n.MayEnd(false)
	}
	return err
}

// evacuate drains a node with its copies. It tries that with the residents first, although only the forbidden node could take them.
func (s *storm) evacuate(ctx context.Context, n *cluster.Node) error {
	drain := func() error {
		_, err := s.cluster.Request(ctx, "POST", cluster.NodePath(n.Name, "drain"), map[string]bool{"partitions": true})
		return err
	}
	err := drain()
	if _, isRefused := errors.AsType[*cluster.RefusedError](err); !isRefused || !s.residents.areOn(n) {
		return err
	}
	if err := s.residents.leave(ctx, n); err != nil {
		return err
	}
	return drain()
}
