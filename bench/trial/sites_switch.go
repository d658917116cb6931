package trial

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/router/api"
)

const (
	// gapGoalMillis is the goal for the longest time without a commit during a switch.
	gapGoalMillis = 2000
	// currentGoalSeconds is the goal for the time from ordering a switch until all copies of the old site are current.
	currentGoalSeconds = 15
	// ballastBytes is the size of a row of further data, and ballastBatch the rows in a request.
	ballastBytes = 4096
	ballastBatch = 32
)

// loadBallast adds random text, which doesn't compress.
func (s *twoSites) loadBallast(ctx context.Context) error {
	bank, err := load.OpenBank(ctx, s.cluster, load.BankConfig{Accounts: 2, Progress: s.Progress})
	if err != nil {
		return err
	}
	defer bank.Close()
	return addBallast(ctx, bank, s.DataBytes, s.Seed)
}

// addBallast is loadBallast for the group of any bank. It must have sitesSchema.
func addBallast(ctx context.Context, bank *load.Bank, bytes int64, seed uint64) error {
	return bank.Load(ctx, "rows of 4 KiB", int(bytes/ballastBytes), ballastBatch, func(dst, id []byte, i int) []byte {
		var raw [ballastBytes / 4 * 3]byte
		random := rand.NewPCG(seed, uint64(i))
		for n := range raw {
			raw[n] = byte(random.Uint64())
		}
		dst = fmt.Appendf(dst, `{"id":%q,"procedure":"store","params":{"id":%d,"text":"`, id, i)
		return append(base64.StdEncoding.AppendEncode(dst, raw[:]), `"}}`...)
	})
}

// checkBallast counts the rows of further data.
func (s *twoSites) checkBallast(ctx context.Context) (check.Result, error) {
	s.Progress("counting the rows of 4 KiB")
	var rows int64
	_, _, err := cluster.EachRawRow(ctx, s.cluster, s.cluster.Group, "ballast", func(json.RawMessage) error {
		rows++
		return nil
	})
	var f check.Finding
	if want := s.DataBytes / ballastBytes; rows != want {
		f.Add("%d were loaded", want)
	}
	return f.Result("data_kept", "%d rows of 4 KiB after the switches", rows), err
}

// siteSwitch is the state of the scenario switch.
type siteSwitch struct {
	*twoSites
	trial          *trial
	failed, stayed check.Finding
}

// switchAndBack switches to the standby and back under the load of a trial. The clients sit in the
// site that is active when a switch begins, and use the nodes of both.
func (s *twoSites) switchAndBack(ctx context.Context) (check.Results, error) {
	if err := s.loadBallast(ctx); err != nil {
		return nil, err
	}
	if equal, err := s.checkAllCopies(ctx, s.cluster.Group); err != nil || !equal.OK {
		return check.Results{equal}, err
	}
	if err := s.cluster.Use(s.cluster.Nodes()...); err != nil {
		return nil, err
	}
	t, err := newTrial(ctx, s.cluster, s.Connections, s.Accounts, s.Seed, s.Progress)
	if err != nil {
		return nil, err
	}
	defer t.close()
	holders := &taskHolders{cluster: s.cluster, task: siteTask, seed: s.Seed, keep: true}
	if err := holders.prepare(ctx); err != nil {
		return nil, err
	}
	w := &siteSwitch{twoSites: s, trial: t}
	s.note("further data", float64(s.DataBytes>>20), "MiB")
	err = t.during(ctx, func(ctx context.Context) error {
		return await.Beside(ctx, holders.work, func(ctx context.Context) error {
			if err := w.change(ctx, s.east, s.west); err != nil {
				return err
			}
			return w.change(ctx, s.west, s.east)
		})
	})
	if err != nil {
		return nil, err
	}
	for _, at := range []site{s.east, s.west} {
		if !slices.ContainsFunc(holders.writes, func(k heldWrite) bool { return at.has(k.holder) }) {
			w.stayed.Add("no holder in site %s has written", at.name)
		}
	}
	if failed := t.pool.Counts().Errors; len(failed) > 0 {
		w.failed.Add("requests failed, by code: %v; the first:\n      %s", failed, strings.Join(t.pool.FirstProblems(), "\n      "))
	}
	equal, err := s.checkAllCopies(ctx, s.cluster.Group)
	if err != nil {
		return nil, err
	}
	checks, err := t.check(ctx, load.MaxResend)
	if err == nil && s.DataBytes > 0 {
		var kept check.Result
		kept, err = s.checkBallast(ctx)
		checks = append(checks, kept)
	}
	return append(checks, equal, checkHolders(holders.writes, holders.fenced),
		w.failed.Result("no_failed_request", "%d transfers, at the nodes of both sites", t.pool.Acknowledged()),
		w.stayed.Result("moved", "the votes of the group and of the catalog, the primary and the task's holder, there and back")), err
}

// change makes one switch.
func (w *siteSwitch) change(ctx context.Context, from, to site) error {
	w.moveClients(from)
	m := w.trial.pool.Span()
	if err := w.pass(ctx, "transfers in "+from.name); err != nil {
		return err
	}
	before := m.End()
	if _, err := w.awaitHolder(ctx, from); err != nil {
		return err
	}
	m = w.trial.pool.Span()
	name := "to " + to.name
	w.Progress("switching " + name)
	err := await.Beside(ctx, w.showPending, func(ctx context.Context) error {
		return w.order(ctx, "switching "+name, func(ctx context.Context) (json.RawMessage, error) {
			return w.cluster.Client().SwitchSite(ctx, to.name, true)
		})
	})
	if err != nil {
		return err
	}
	if err := w.checkMoved(ctx, to); err != nil {
		return err
	}
	if err := w.trial.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
		return err
	}
	during := m.End()
	w.note(name+": rate before", before.PerSecond, perSecond)
	w.note(name+": rate meanwhile", during.PerSecond, perSecond)
	w.note(name+": until the standby has caught up", during.Seconds, "s").atMost(currentGoalSeconds)
	w.note(name+": slowest request", during.Slowest, "ms")
	w.note(name+": longest gap", during.Gap, "ms").below(gapGoalMillis)
	return nil
}

// showPending reports the next step of a change as progress, until stop closes.
func (s *twoSites) showPending(ctx context.Context, stop <-chan struct{}) error {
	return await.Repeat(ctx, stop, func() error {
		if status, err := siteStatus(ctx, s.cluster.Client()); err == nil && len(status.Pending) > 0 {
			s.Progress(status.Pending[0])
		}
		await.Sleep(ctx, siteStatusEvery)
		return nil
	})
}

// checkMoved checks that a switch was complete when it returned.
func (w *siteSwitch) checkMoved(ctx context.Context, to site) error {
	task, err := w.cluster.Client().Task(ctx, w.cluster.Group, siteTask)
	if err != nil {
		return fmt.Errorf("reading the task's holder: %w", err)
	}
	if !to.has(task.Holder) {
		w.stayed.Add("after the switch to %s, the task's holder is %q", to.name, task.Holder)
	}
	status, err := w.cluster.Client().Status(ctx)
	if err != nil {
		return fmt.Errorf("reading the cluster's status: %w", err)
	}
	for _, g := range status.Groups {
		if !to.has(g.Primary) {
			w.stayed.Add("after the switch to %s, the primary of %s is %q", to.name, g.Name, g.Primary)
		}
		for _, p := range g.Partitions {
			if to.has(p.Node) == (p.Kind == api.KindStandby) {
				w.stayed.Add("after the switch to %s, the copy of %s on %s has the kind %s", to.name, g.Name, p.Node, p.Kind)
			}
		}
	}
	return w.checkVotes(ctx, to, "after the switch to "+to.name, &w.stayed)
}
