package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/router/api"
	"lockstep/router/client"
)

// These are documented: the epochs that a failover skips, and the most parts of a transaction.
const (
	eraGap    = 200_000_000_000
	mostParts = 32
)

// eras are the revisions around a failover, by group.
type eras struct {
	kept  map[string]uint64 // as the plan has announced
	first map[string]uint64 // of the first write that the new site has acknowledged
}

// old reports whether a call was acknowledged from the data of before the failover. Apart from the
// first writes, clients reach the new site only after those.
func (e eras) old(call *siteCall) bool {
	for i, revision := range call.revisions {
		if revision < e.first[call.groups[i]] {
			return true
		}
	}
	return false
}

// legID names the part of a write in one group.
type legID struct{ id, group string }

// audit checks the new site's data against all calls, and repairs it. The clients must have ended.
// Until the time apart, east couldn't forward requests to west.
func (t *takeover) audit(ctx context.Context, apart time.Time) (check.Results, error) {
	t.Progress("checking what was kept")
	if err := t.checkVotes(ctx, t.west, "at the end", &t.stayed); err != nil {
		return nil, err
	}
	if err := t.settle(ctx); err != nil {
		return nil, err
	}
	listed, err := t.missingParts(ctx)
	if err != nil {
		return nil, err
	}
	stored, _, err := t.readLegs(ctx)
	if err != nil {
		return nil, err
	}
	calls := t.clients.calls
	kept, lost := t.eras.checkKept(calls, stored)
	whole := checkWhole(calls, stored, listed)
	t.note("acknowledged writes that were lost", float64(lost), "writes")
	t.note("parts listed for repair", float64(len(listed)), "parts")

	for part, revision := range listed {
		if _, err := t.cluster.Client().Repair(ctx, part.group, revision, false); err != nil {
			return nil, fmt.Errorf("repairing the part of %s in %s: %w", part.id, part.group, err)
		}
	}
	resolved := (&payments{cluster: t.cluster}).checkNoDoubt(ctx)
	stored, total, err := t.readLegs(ctx)
	if err != nil {
		return nil, err
	}
	repaired := checkWhole(calls, stored, nil)
	repaired.Name = "whole_after_repair"
	repaired.Detail += "; " + describeRepairs(len(listed))
	var money, reused check.Finding
	if want := int64(len(t.clients.groups)) * wallets * load.FirstBalance; total != want {
		money.Add("the wallets must hold %d", want)
	}
	for _, call := range calls {
		for i, revision := range call.revisions {
			if first := t.eras.first[call.groups[i]]; t.east.has(call.node) && call.answered.Before(apart) && revision >= first {
				reused.Add("%s has acknowledged revision %d of %s, and the new site began with %d", call.node, revision, call.groups[i], first)
			}
		}
	}
	if !inLaterEra(t.oldEpoch, t.newEpoch) {
		reused.Add("the task's epoch went from %d to %d, which the old site can reach: it must be %d or more", t.oldEpoch, t.newEpoch, eraGap)
	}
	return check.Results{
		kept, resolved, whole, repaired, t.cluster.CheckNodes(),
		money.Result("money_conserved", "the wallets hold %d after the repair", total),
		reused.Result("revisions_grow", "in %d groups, and the epoch of a task", len(t.clients.groups)),
		t.stayed.Result("votes_moved", "those of %d groups and of the catalog, after the failover and at the end", len(t.clients.groups)),
	}, nil
}

// inLaterEra reports whether the epoch after is beyond those that the old site may issue while it is cut off.
func inLaterEra(before, after uint64) bool { return after/eraGap > before/eraGap }

func describeRepairs(parts int) string {
	if parts == 0 {
		return "no part needed a repair, so this run didn't test it"
	}
	return fmt.Sprintf("%d parts were repaired", parts)
}

// settle waits for transfers whose clients gave up. A transaction that reads all wallets commits only
// after those that hold one have ended.
func (t *takeover) settle(ctx context.Context) error {
	for groups := range slices.Chunk(t.clients.groups, mostParts) {
		var read client.Across
		for _, group := range groups {
			read.Parts = append(read.Parts, client.Part{Group: group, Procedure: "wallet_balances"})
		}
		err := t.order(ctx, "reading the wallets of all groups at once", func(ctx context.Context) (json.RawMessage, error) {
			_, err := t.cluster.Client().TransactAcross(ctx, groups[0], read)
			return nil, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// missingParts returns what lockstep group repair lists, with the revisions that name the parts.
func (t *takeover) missingParts(ctx context.Context) (map[legID]uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	err := await.Until(ctx, "only missing parts are in doubt", func(ctx context.Context) error {
		s, err := t.cluster.Client().Status(ctx)
		if err != nil {
			return err
		}
		for _, d := range s.InDoubt {
			if d.Status != "missing" {
				return fmt.Errorf("%s of %s is %s in %s", d.ID, d.Coordinator, d.Status, d.Group)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	listed := map[legID]uint64{}
	for _, group := range t.clients.groups {
		var list api.MissingParts
		err := await.Until(ctx, group+" knows its missing parts", func(ctx context.Context) error {
			doc, err := t.cluster.Client().MissingParts(ctx, group)
			if err != nil {
				return err
			}
			list = api.MissingParts{}
			if err = json.Unmarshal(doc, &list); err == nil && list.Searching {
				err = errors.New("it is still searching")
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if list.More > 0 {
			return nil, fmt.Errorf("group %s lacks %d more parts than it lists, so they can't be checked", group, list.More)
		}
		for _, part := range list.Missing {
			listed[legID{part.ID, group}] = part.Revision
		}
	}
	return listed, nil
}

// readLegs returns how often each part of a write was executed, and the money in all wallets.
func (t *takeover) readLegs(ctx context.Context) (stored map[legID]int, total int64, err error) {
	stored = map[legID]int{}
	for _, group := range t.clients.groups {
		err := errors.Join(
			cluster.EachRow(ctx, t.cluster, group, "legs", func(r struct{ Payment string }) { stored[legID{r.Payment, group}]++ }),
			cluster.EachRow(ctx, t.cluster, group, "wallets", func(r struct{ Balance int64 }) { total += r.Balance }))
		if err != nil {
			return nil, 0, err
		}
	}
	return stored, total, nil
}

// checkKept checks that only writes between the announced revision and the failover are missing.
// lost counts those that are.
func (e eras) checkKept(calls []siteCall, stored map[legID]int) (_ check.Result, lost int) {
	var f check.Finding
	due := 0
	for group := range e.first {
		if e.kept[group] == 0 {
			f.Add("the plan announces no revision of %s", group)
		}
	}
	for _, call := range calls {
		if call.kind == linearizableRead {
			continue
		}
		whole := true
		for i, revision := range call.revisions {
			group := call.groups[i]
			has := stored[legID{call.id, group}] > 0
			if whole = whole && has; revision > e.kept[group] && revision < e.first[group] {
				continue
			}
			if due++; !has {
				f.Add("%s was acknowledged at revision %d of %s and is missing, but the plan keeps %d and the new site began with %d", call.id, revision, group, e.kept[group], e.first[group])
			}
		}
		if !whole {
			lost++
		}
	}
	return f.Result("announced_kept", "%d writes up to the announced revisions, or after the failover", due), lost
}

// checkWhole checks that no write was executed twice, and that each is in all of its groups or in
// none. A part that is listed for repair counts as executed.
func checkWhole(calls []siteCall, stored map[legID]int, listed map[legID]uint64) check.Result {
	var f check.Finding
	across := 0
	for _, call := range calls {
		var counts []int
		for _, group := range call.groups {
			count := stored[legID{call.id, group}]
			if _, ok := listed[legID{call.id, group}]; ok {
				count++
			}
			counts = append(counts, count)
		}
		if most := slices.Max(counts); most > 1 || most != slices.Min(counts) {
			f.Add("%s is stored or listed %v times in the groups %v; acknowledged revisions: %v", call.id, counts, call.groups, call.revisions)
		}
		if call.kind == acrossWrite {
			across++
		}
	}
	return f.Result("whole_or_listed", "%d transfers across groups", across)
}

// checkSilent checks that no node answered from the old data what was sent to it after its time.
func (e eras) checkSilent(calls []siteCall, since map[string]time.Time) check.Result {
	var f check.Finding
	var refused, forwarded int
	for _, call := range calls {
		switch from, ok := since[call.node]; {
		case !ok || call.sent.Before(from):
		case call.revisions == nil:
			refused++
		case e.old(&call):
			f.Add("%s acknowledged %s with the old revisions %v of %v, sent %v after it had to stop", call.node, call.id, call.revisions, call.groups, call.sent.Sub(from))
		default:
			forwarded++
		}
	}
	if refused+forwarded == 0 {
		f.Add("no request was sent to the old site")
	}
	return f.Result("old_site_silent", "%d writes and linearizable reads failed, and %d were answered with the new site's data", refused, forwarded)
}
