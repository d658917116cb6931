package engine

import (
	"cmp"
	"maps"
	"slices"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/timer"
)

// Leftover is something from before a mark that an erasure never deletes, because it is still in use.
type Leftover struct {
	Kind, Name  string // Name may be empty
	Count       int64  // in a large group it may be too high, but it is never too low
	UntilMillis int64  // 0: no deadline
}

// The kinds of leftovers, and what their names are.
const (
	LeftMessages         = "messages"          // TOPIC
	LeftDeadMessages     = "dead messages"     // TOPIC/CONSUMER
	LeftRedrivenMessages = "redriven messages" // TOPIC/CONSUMER
	LeftDelayedCalls     = "delayed calls"
	LeftFailedCalls      = "failed calls"
	LeftLostParts        = "lost parts"
	// LeftUnfinishedRuns have keys of rows as their cursors, and may have params. The name describes the run.
	LeftUnfinishedRuns = "unfinished runs"
	// LeftFinishedRuns have finished after the sweep. The next erasure clears them.
	LeftFinishedRuns = "finished runs"
)

// maxLookedAt limits the delayed calls and the receipts that one request reads.
const maxLookedAt = 100_000

// ErasureLeftovers lists what is older than a mark and that an erasure never deletes. Its error may be ErrStopped.
func (v *View) ErasureLeftovers(mark Erasure, stop <-chan struct{}) ([]Leftover, error) {
	if v.compiled == nil || mark.Mark == 0 {
		return nil, nil
	}
	l := leftovers{View: v, mark: mark, stop: stop}
	for _, find := range []func() error{l.findMessages, l.findCalls, l.findLosses, l.findRuns, l.findStatements, l.findScheduledRuns} {
		if err := find(); err != nil {
			return nil, err
		}
		if stopped(stop) {
			return nil, ErrStopped
		}
	}
	return l.found, nil
}

type leftovers struct {
	*View
	mark  Erasure
	stop  <-chan struct{}
	found []Leftover
}

func (l *leftovers) add(one Leftover) {
	if one.Count > 0 {
		l.found = append(l.found, one)
	}
}

func (l *leftovers) findMessages() error {
	for _, t := range l.compiled.Topics {
		if stopped(l.stop) {
			return ErrStopped
		}
		older, err := l.Topics().Older(t.Name, l.mark.Mark)
		if err != nil {
			return err
		}
		l.add(Leftover{LeftMessages, t.Name, older.Messages, older.UntilMillis})
		for _, c := range older.Copies {
			l.add(Leftover{Kind: LeftDeadMessages, Name: t.Name + "/" + c.Consumer, Count: c.Dead})
			l.add(Leftover{Kind: LeftRedrivenMessages, Name: t.Name + "/" + c.Consumer, Count: c.Redriven})
		}
	}
	return nil
}

// findCalls subtracts the newer calls from all, so that those that it doesn't reach count as older.
func (l *leftovers) findCalls() error {
	timers := l.Timers()
	all := timers.Summary()
	delayed, failed := Leftover{Kind: LeftDelayedCalls, Count: all.Pending}, Leftover{Kind: LeftFailedCalls, Count: all.Failed}
	var seen, lastMillis int64
	timers.EachCall(func(d *timer.Delayed) bool {
		switch isNewer := d.Revision > l.mark.Mark; {
		case isNewer && d.Failed():
			failed.Count--
		case isNewer:
			delayed.Count--
		default:
			lastMillis = max(lastMillis, d.AtMillis)
		}
		seen++
		return seen < maxLookedAt && !stopped(l.stop)
	})
	if seen == all.Pending+all.Failed && !all.Paused {
		delayed.UntilMillis = lastMillis
	}
	l.add(delayed)
	l.add(failed)
	return timers.Err()
}

func (l *leftovers) findLosses() error {
	lost := Leftover{Kind: LeftLostParts}
	err := l.Losses(func(loss participant.Loss) bool {
		if loss.Revision > l.mark.Mark { // they are in the order of their revisions
			return false
		}
		lost.Count++
		return !stopped(l.stop)
	})
	l.add(lost)
	return err
}

// addRun lists a run that has values. Until the erasure is ready, its sweep may still clear a finished one.
func (l *leftovers) addRun(name string, finished bool) {
	switch {
	case !finished:
		l.add(Leftover{Kind: LeftUnfinishedRuns, Name: name, Count: 1})
	case l.mark.ReadyRevision != 0:
		l.add(Leftover{Kind: LeftFinishedRuns, Name: name, Count: 1})
	}
}

func (l *leftovers) tableName(id uint32) string {
	if t := l.compiled.TableByID(id); t != nil {
		return t.Name
	}
	return "a dropped table"
}

// findRuns goes by a procedure's first run, because a record doesn't say when the latest one began.
func (l *leftovers) findRuns() error {
	all, err := scanRuns(l.Records(), keyspace.RunsPrefix())
	for _, r := range all {
		if uint64(r.marks) <= l.mark.Mark && r.hasValues() {
			l.addRun(r.procedure+" over "+l.tableName(r.table), r.done)
		}
	}
	return err
}

func (l *leftovers) findStatements() error {
	all, err := scanSQLRuns(l.Records(), keyspace.SQLRunsPrefix())
	for _, r := range all {
		if r.NowMillis > l.mark.BeganMillis || !r.hasCursor() {
			continue
		}
		s := UnfinishedStatement{Table: l.tableName(r.table)}
		if r.about != nil {
			s.Statement = r.about.Title
		}
		l.addRun(s.String(), !r.unfinished())
	}
	return err
}

func (l *leftovers) findScheduledRuns() error {
	timers := l.Timers()
	for _, s := range timers.Schedules() {
		for _, r := range s.Runs {
			if r.OverTable() && r.Rows.Began <= l.mark.Mark && r.Rows.End != "" {
				l.addRun("the schedule "+s.Name, r.AtMillis == 0)
			}
		}
	}
	return timers.Err()
}

// SharingGroups returns the groups that have coordinated this group's parts or have had parts in the same transactions,
// which may include itself. Their records and manifests have the params and results of all those parts.
// The state knows them only as long as it keeps outcomes, so ask before an erasure is ready. It doesn't know those of aborts.
// complete is false if there were too many parts to read. The error may be ErrStopped.
func (v *View) SharingGroups(stop <-chan struct{}) (names []string, complete bool, err error) {
	found := map[string]bool{}
	note := func(encoded []byte) {
		r, err := coordinator.Decode(encoded)
		if err != nil { // an abort has no manifest
			return
		}
		found[r.Coordinator.Name] = true
		for _, part := range r.Parts {
			found[part.Group.Name] = true
		}
	}
	prepared, err := v.Prepared()
	for _, p := range prepared {
		note(p.Note)
	}
	seen := 0
	err = cmp.Or(err, v.Receipts(func(r participant.Receipt) bool {
		note(r.Manifest)
		seen++
		return seen < maxLookedAt && !stopped(stop)
	}))
	if stopped(stop) {
		return nil, false, ErrStopped
	}
	return slices.Sorted(maps.Keys(found)), seen < maxLookedAt, err
}
