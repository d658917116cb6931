package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/router/client"
)

// witnessSearch limits how many revisions the mirror looks back for a witness.
const witnessSearch = 1 << 16

// witness describes the end of the feed before a position. A group whose machines went back to snapshots
// of their disks keeps its history's name and uses revisions again, but it can't repeat their times.
type witness struct {
	// The feed after From and up to To has at most one transaction with rows. That comes first, at the time Millis.
	From   uint64 `json:"from"`
	To     uint64 `json:"to"`
	Millis int64  `json:"time_ms,omitempty"`
	// Schema is the revision of the last schema change after it.
	Schema uint64 `json:"schema,omitempty"`
	// Shown has the ids of the feed's tables, and Narrow says that the caller's rights chose them.
	Shown  string `json:"shown"`
	Narrow bool   `json:"narrow,omitempty"`
}

func (w *witness) add(e *client.Event) {
	if len(e.Changes) > 0 {
		w.From, w.Millis, w.Schema = e.Revision-1, e.Time.UnixMilli(), 0
	}
	if e.Layout == nil {
		return
	}
	var ids []uint32
	for _, t := range e.Layout.Tables {
		ids = append(ids, t.ID)
	}
	slices.Sort(ids)
	if w.Shown, w.Narrow = fmt.Sprint(ids), len(e.Layout.Withheld) > 0; e.ID != "" {
		w.Schema = e.Revision
	}
}

// readWitness reads a part of the feed.
func (s *session) readWitness(ctx context.Context, from, to uint64) (witness, error) {
	w := witness{From: from, To: to}
	for e, err := range s.source.Changes(ctx, s.cfg.Group, client.ChangesOptions{From: from, Once: true, Layout: true}) {
		if err != nil || e.Revision > to {
			return w, err
		}
		w.add(e)
	}
	return w, nil
}

// findWitness looks back from an event with a layout.
func (s *session) findWitness(ctx context.Context, at *client.Event) (witness, error) {
	to := at.Revision
	found := witness{From: to, To: to}
	found.add(&client.Event{Layout: at.Layout})
	for back := uint64(1); back <= witnessSearch; back *= 4 {
		w, err := s.readWitness(ctx, to-min(back, to), to)
		if isGap(err) {
			break
		}
		if found = w; err != nil || w.Millis != 0 || back >= to {
			return found, err
		}
	}
	return found, nil
}

// errLost means that the group has lost transactions of the mirror, although its history has the same name.
var errLost = errors.New("the group went back to an earlier state")

// hasLost reports that. If the feed can't tell, the earlier finding stands, and the primaries may: after
// the disks went back, one began with a revision that the mirror had already.
func (s *session) hasLost(ctx context.Context, at state, present uint64, primaries []client.PrimaryStart) (bool, error) {
	was := at.evidence.Witness
	known := at.evidence.Lost || slices.ContainsFunc(primaries, func(p client.PrimaryStart) bool {
		return p.Revision <= at.revision && p.Since.UnixMilli() > max(at.time.UnixMilli(), was.Millis)
	})
	if present < at.revision || was.To != at.revision || was.Shown == "" { // earlier versions keep no witness
		return present < at.revision || known, nil
	}
	is, err := s.readWitness(ctx, was.From, was.To)
	if isGap(err) || err == nil && is.Shown != was.Shown && (is.Narrow || was.Narrow) {
		return known, nil
	}
	return is.From != was.From || is.Millis != was.Millis || is.Schema != was.Schema || at.evidence.Lost && was.Millis == 0, err
}

// checkHistory stores whether the group has lost transactions, because the feed won't show that for ever.
func (s *session) checkHistory(ctx context.Context, present uint64, primaries []client.PrimaryStart) (err error) {
	t, next := s.target, s.target.state
	if next.evidence.Lost, err = s.hasLost(ctx, next, present, primaries); err != nil || next.evidence.Lost == t.state.evidence.Lost {
		return err
	}
	defer t.rollback(ctx)
	if err := t.begin(ctx, readCommitted); err != nil {
		return err
	}
	return t.commit(ctx, next)
}

// continues reports whether the rows are an earlier state of a history.
func (at *state) continues(history string) bool { return at.history == history && !at.evidence.Lost }

// consent is the Config.Reload that lets a history replace the rows. One that was given earlier doesn't
// cover a later loss in the same history.
func (at *state) consent(history string) string {
	if at.history != history {
		return history
	}
	return fmt.Sprintf("%s-%d-%d", history, at.revision, at.time.UnixMilli())
}

// HistoryError says that the target has the rows of an earlier history of the group.
type HistoryError struct {
	Group, History string
	Revision       uint64
	// Drops names the tables that the group no longer has.
	Drops []string
}

func (e *HistoryError) Error() string {
	text := fmt.Sprintf("the group %s was restored, recovered or created again, or its disks went back, and the mirror (at revision %d) may have rows that it has lost", e.Group, e.Revision)
	if len(e.Drops) > 0 {
		text += ". A reload drops " + strings.Join(e.Drops, ", ")
	}
	return text
}
