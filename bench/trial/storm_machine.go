package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/tamper"
)

const (
	// longestSync is the longest delay of a disk sync, like that of a failing disk.
	longestSync = 2 * time.Second
	// longestJump is the longest jump of a clock, like that of one with an empty battery.
	longestJump = 10 * 365 * 24 * time.Hour
	// littleMemory is what an idle node uses.
	littleMemory = "24MiB"
)

// drawOf returns the random numbers for a stroke. The same line of the list gives the same numbers.
func drawOf(k Stroke) *rand.Rand { return rand.New(rand.NewPCG(uint64(k.Wave), uint64(k.After))) }

// slowSyncs delays each sync of a node by the same time.
func slowSyncs(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	if s.cluster.Syncs() == nil {
		return nil, leftOut + tamper.ErrSyncs.Error(), nil
	}
	late := drawTime(drawOf(k), longestSync)
	set := func(how tamper.How) {
		for _, n := range s.nodes(k) {
			s.cluster.Syncs().Set(n.PID(), how)
		}
	}
	set(tamper.How{Late: late})
	return func() error { set(tamper.How{}); return nil }, fmt.Sprintf("each sync delayed by %v", late), nil
}

// failingTime is how long a node may keep running after a sync has failed.
const failingTime = 10 * time.Second

// failSyncs makes all syncs of a node fail. The node must notice: it must reject what it can't
// store, or end with a message.
func failSyncs(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	if s.cluster.Syncs() == nil {
		return nil, leftOut + tamper.ErrSyncs.Error(), nil
	}
	n := s.nodes(k)[0]
	from, err := n.LogSize()
	if err != nil {
		return nil, "", err
	}
	n.MayEnd(true)
	s.suspect(n)
	pid, before := n.PID(), s.cluster.Syncs().Failed()
	s.cluster.Syncs().Set(pid, tamper.How{Fail: true})
	return func() error {
		failed := s.cluster.Syncs().Failed() - before
		if failed == 0 {
			s.cluster.Syncs().Set(pid, tamper.How{})
			s.damaged(k.Fault, "nothing was to be synced")
			return nil
		}
		for patience := time.Now().Add(failingTime); n.PID() != 0; await.Sleep(ctx, await.PollEvery) {
			if time.Now().After(patience) {
				return fmt.Errorf("%d syncs of %s failed, but it continues", failed, n.Name)
			}
		}
		said, err := n.LogSince(from)
		if err != nil {
			return err
		}
		if !strings.Contains(said, "input/output error") {
			return fmt.Errorf("%s ended without reporting that its disk fails:\n%s", n.Name, said[:min(len(said), shownLogBytes)])
		}
		s.damaged(k.Fault, "the node ended and said why")
		return s.restart(n)
	}, "", nil
}

// jumpClocks makes the clocks of nodes jump, each by a different time, from seconds to years,
// forwards or back. At the end they jump back.
func jumpClocks(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	if !s.Cluster.OwnClocks {
		return nil, leftOut + tamper.ErrClock.Error(), nil
	}
	random := drawOf(k)
	var what []string
	for _, n := range s.nodes(k) {
		ahead := time.Duration(math.Pow(longestJump.Seconds(), random.Float64())) * time.Second
		if random.IntN(2) == 0 {
			ahead = -ahead
		}
		if err := n.SetClock(ahead); err != nil {
			return nil, "", err
		}
		what = append(what, fmt.Sprintf("%s by %v", n.Name, ahead))
	}
	return func() error {
		for _, n := range s.nodes(k) {
			if err := n.SetClock(0); err != nil {
				return err
			}
		}
		return nil
	}, strings.Join(what, ", "), nil
}

// leaveLittleMemory runs a node with so little memory that it collects garbage all the time.
func leaveLittleMemory(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	n := s.nodes(k)[0]
	again := func(more ...string) error {
		n.SetEnvironment(more...)
		return fault.Restart(s.cluster, n)
	}
	return func() error { return again() }, littleMemory, again("GOMEMLIMIT=" + littleMemory)
}

// leaveNoMemory limits a node to the memory that it has. It ends when it needs more.
func leaveNoMemory(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	n := s.nodes(k)[0]
	n.MayEnd(true)
	s.suspect(n)
	free, err := cluster.LimitMemory(n.PID())
	if err != nil {
		return nil, leftOut + err.Error(), nil
	}
	return func() error {
		if n.PID() == 0 {
			s.damaged(k.Fault, "the node ended")
			return s.restart(n)
		}
		s.damaged(k.Fault, "the node went on")
		return free()
	}, "", nil
}

// damage returns a fault that kills a node, changes one of its files that match, and restarts it.
// There are three valid outcomes. The node detects the damage and ends with a message; it then gets
// an empty folder, as an operator would do it. Or the node builds its copy again. Or the damage
// doesn't affect anything it serves. In the last case the damage is repaired: the node would
// notice it only when it reads that part, maybe hours later and during another fault.
func damage(patterns ...string) strokeFunc {
	return func(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
		if err := s.awaitEqualCopies(ctx); err != nil { // a node that loses its data needs all others
			return nil, "", err
		}
		n := s.nodes(k)[0]
		s.cluster.Kill(n)
		what, repair, err := s.cluster.DamageFile(n, patterns, drawOf(k))
		if err != nil || what == "" {
			return nil, leftOut + "there is no such file yet", errors.Join(err, s.cluster.Start(n))
		}
		from, err := n.LogSize()
		if err != nil {
			return nil, "", err
		}
		if err := s.cluster.Start(n); err != nil {
			return nil, "", err
		}
		n.MayEnd(true)
		how, err := s.survive(ctx, n, from)
		n.MayEnd(false)
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", what, err)
		}
		if how == unaffected {
			if err := repair(); err != nil {
				return nil, "", fmt.Errorf("repairing: %s: %w", what, err)
			}
		}
		s.damaged(strings.TrimPrefix(k.Fault, "damage-"), how)
		return nil, what + ": " + how, nil
	}
}

// putOldFolderBack starts a node from a copy of its folder that was taken before its last run. The node has
// voted and confirmed entries since, so it must end with 4. Its remedy must then bring it back.
func putOldFolderBack(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	if err := s.awaitEqualCopies(ctx); err != nil {
		return nil, "", err
	}
	n := s.nodes(k)[0]
	s.cluster.Kill(n)
	putBack, err := s.cluster.CopyFolder(n)
	if err := errors.Join(err, s.cluster.Start(n)); err != nil {
		return nil, "", err
	}
	if err := s.awaitEqualCopies(ctx); err != nil {
		return nil, "", err
	}
	s.cluster.Kill(n)
	from, err := n.LogSize()
	if err := errors.Join(err, putBack(), s.cluster.Start(n)); err != nil {
		return nil, "", err
	}
	n.MayEnd(true)
	if err := harness.Await(ctx, cluster.StartTime, n.Name+" refuses its old folder", func(context.Context) error {
		if n.End() == "" {
			return errors.New("it runs")
		}
		return nil
	}); err != nil {
		return nil, "", err
	}
	said, err := n.LogSince(from)
	if err != nil {
		return nil, "", err
	}
	if n.End() != "exit status 4" || !strings.Contains(said, "--replace") {
		return nil, "", fmt.Errorf("%s ended with %s, want 4 and a remedy:\n%s", n.Name, n.End(), said[max(len(said)-shownLogBytes, 0):])
	}
	if err := s.replace(n); err != nil {
		return nil, "", err
	}
	n.MayEnd(false)
	s.damaged(k.Fault, replaced)
	return nil, replaced, s.awaitEqualCopies(ctx)
}

// shownLogBytes is how much of a node's log an error shows.
const shownLogBytes = 3000

// The outcomes for a node that didn't read the damaged part, and for one that ended.
const (
	unaffected = "it went on, and its copies are equal"
	replaced   = "the node refused it and was replaced"
)

// noticeTime is how long a node may take to notice damage. Before Pebble reports a wrong checksum, it flips each bit of the
// block's first 40 KiB and hashes the block again. For a file's part of 256 KiB that is 86 GB, or minutes on a busy machine.
const noticeTime = 3 * time.Minute

// survive waits until a node with damaged files is ready again, and returns how it recovered. from
// is the size of its log when it was started.
func (s *storm) survive(ctx context.Context, n *cluster.Node, from int64) (how string, err error) {
	ctx, cancel := context.WithTimeout(ctx, noticeTime+cluster.StartTime)
	defer cancel()
	before, how := time.Now(), unaffected
	one, err := s.cluster.ClientOf(n.HTTP)
	if err != nil {
		return "", err
	}
	defer one.Close()
	var silent error
	err = await.Until(ctx, n.Name+" has recovered", func(probe context.Context) error {
		if n.PID() == 0 {
			said, err := n.LogSince(from)
			if err != nil {
				return err
			}
			if !mentionsDamage(said) && silent == nil {
				silent = fmt.Errorf("%s ended without reporting that its data is damaged:\n%s", n.Name, said[:min(len(said), shownLogBytes)])
			}
			how = replaced
			if from, err = n.LogSize(); err != nil {
				return err
			}
			return cmp.Or(s.replace(n), fmt.Errorf("%s was just restarted with an empty folder", n.Name))
		}
		if err := one.Ready(probe, n.HTTP); err != nil {
			return err
		}
		return s.equal(ctx) // comparing four groups may take longer than a probe
	})
	if err := errors.Join(err, silent); err != nil {
		return "", err
	}
	status, err := s.cluster.Client().Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the cluster's status: %w", err)
	}
	for _, g := range status.Groups {
		for _, p := range g.Partitions {
			if d := p.Divergence; p.Node == n.Name && d != nil && d.Found.After(before) {
				how = "the copy was found to differ and rebuilt"
			}
		}
	}
	return how, nil
}

// mentionsDamage reports whether a log message says that data is damaged, so that an operator
// doesn't take it for a bug of the program.
func mentionsDamage(said string) bool {
	said = strings.ToLower(said)
	return strings.Contains(said, "damaged") || strings.Contains(said, "corrupt") || strings.Contains(said, "checksum")
}

// replace starts a node with an empty folder as the replacement of itself.
func (s *storm) replace(n *cluster.Node) error {
	s.deployed.expectLeaving()
	if err := s.cluster.Rejoin(n, "--replace"); err != nil {
		return err
	}
	n.MayEnd(true)
	return nil
}
