package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/router/client"
)

// maxRun is more revisions than a life makes, and fewer than a recovery skips.
const maxRun = 500_000

// history is what the clients and the operator were told.
type history struct {
	writes         []*write
	lost, salvaged int // receipts, for the summary
	// firstRepeatable is the index of the first write whose id the groups surely know.
	firstRepeatable int
	excuses
}

// excuses allow losses. They last for one episode.
type excuses struct {
	announcements []announcement
	// restoredPoint is the time up to which a restore has promised everything. It is zero without a restore.
	restoredPoint time.Time
	// hadOldMajority means that old folders may have lost writes. Only then may the status announce a loss by itself.
	hadOldMajority bool
	lostDisks      bool
	// setAside has what the operator has salvaged, by group.
	setAside map[string][]contents
}

type write struct {
	id       string
	kind     kind
	groups   []string  // the first one coordinates
	receipts []receipt // those whose loss an audit has accepted are removed
	// isOpen and isAborted describe the latest attempt.
	isOpen, isAborted bool
	// mayRepeat means that its coordinator may have lost the id without knowing, while another group kept its part.
	mayRepeat bool
}

// receipt is the acknowledgement of a write in one group.
type receipt struct {
	group    string
	revision uint64
	at       time.Time
}

// announcement says that a group keeps its history only up to a revision.
type announcement struct {
	group string
	kept  uint64
	at    time.Time
}

func (a announcement) covers(r receipt) bool {
	// Nodes that are cut off continue the former history, whose revisions don't jump.
	isFormerHistory := r.at.Before(a.at) || r.revision < a.kept+maxRun
	return r.group == a.group && r.revision > a.kept && isFormerHistory
}

func (h *history) beginEpisode() { h.excuses = excuses{setAside: map[string][]contents{}} }

func (h *history) announce(group string, kept uint64) {
	h.announcements = append(h.announcements, announcement{group, kept, time.Now()})
}

// drawWrite returns a new write, or sometimes a recent one to send again.
func (h *history) drawWrite(d dice, k kind) *write {
	recent := filter(h.writes[max(h.firstRepeatable, len(h.writes)-recentWrites):], func(w *write) bool { return w.kind.name == k.name })
	if len(recent) > 0 && d.oneIn(5) {
		return pick(d, recent)
	}
	w := &write{id: fmt.Sprint(k.name, "-", len(h.writes)), kind: k, groups: shuffled(d, groups)[:k.groups]}
	h.writes = append(h.writes, w)
	return w
}

// audit checks the promises. The cluster gets some time, because parts, workers and salvage may still be under way.
func (l *life) audit() {
	c := l.newClient(l.machinesThatAre(inService))
	defer c.Close()
	for _, w := range l.history.writes {
		if w.isOpen {
			l.operator.until(w.id+" gets an outcome", func() error { return l.send(c, w) })
		}
	}
	found := map[string]contents{}
	l.operator.within(time.Minute, "the history is right", func() error {
		if err := l.operator.salvage(); err != nil {
			return err
		}
		for _, group := range groups {
			l.work(c, group)
			var err error
			if found[group], err = l.operator.read(group); err != nil {
				return err
			}
		}
		return l.history.check(found)
	})
	l.history.acceptLosses(found)
	for _, group := range groups {
		l.operator.insist("verify " + group)
	}
	l.operator.heal()
}

func (o *operator) read(group string) (found contents, err error) {
	err = o.request(func(ctx context.Context, c *client.Client) error {
		found, err = readContents(ctx, c, group)
		return err
	})
	return found, err
}

func (h *history) check(found map[string]contents) error {
	var broken []error
	for _, w := range h.writes {
		broken = append(broken, h.checkOnce(w, found))
		for _, r := range w.receipts {
			if found[r.group].times(w.id) == 0 {
				broken = append(broken, h.checkLoss(w, r))
			}
		}
	}
	return errors.Join(broken...)
}

func (h *history) checkOnce(w *write, found map[string]contents) error {
	first := found[w.groups[0]].times(w.id)
	for _, group := range w.groups {
		has := found[group]
		switch times := has.times(w.id); {
		case times > 1 && !w.mayRepeat:
			return fmt.Errorf("twice: %s has happened %d times in %s", w.id, times, group)
		case times != first:
			return fmt.Errorf("half done: %s has happened %d times in %s, and %d times in %s", w.id, first, w.groups[0], times, group)
		case times > 0 && w.isAborted && len(h.announcements) == 0:
			return fmt.Errorf("aborted: %s has happened in %s all the same", w.id, group)
		case has.worked[w.id] != has.messages[w.id]:
			return fmt.Errorf("not worked once: %s has %d messages in %s, which were worked %d times", w.id, has.messages[w.id], group, has.worked[w.id])
		}
	}
	return nil
}

func (h *history) checkLoss(w *write, r receipt) error {
	what := fmt.Sprintf("%s was acknowledged at %s with revision %d of %s", w.id, r.at.Format(timeLayout), r.revision, r.group)
	// A point has whole milliseconds.
	isAfterPoint := !h.restoredPoint.IsZero() && r.at.After(h.restoredPoint.Add(-time.Millisecond))
	isAnnounced := slices.ContainsFunc(h.announcements, func(a announcement) bool { return a.covers(r) })
	switch {
	case !isAfterPoint && !isAnnounced:
		return errors.New("lost without a word: " + what)
	case !h.lostDisks && !h.wasSalvaged(w, r):
		return errors.New("can't be salvaged: " + what)
	}
	return nil
}

func (h *history) wasSalvaged(w *write, r receipt) bool {
	return slices.ContainsFunc(h.setAside[r.group], func(c contents) bool { return c.times(w.id) > 0 })
}

// acceptLosses forgets the outcomes that this episode has lost, so that the next one needs no excuse for them.
func (h *history) acceptLosses(found map[string]contents) {
	for _, w := range h.writes {
		w.isAborted = false
		var kept []receipt
		for _, r := range w.receipts {
			switch {
			case found[r.group].times(w.id) > 0:
				kept = append(kept, r)
			case h.wasSalvaged(w, r):
				h.lost++
				h.salvaged++
			default:
				h.lost++
			}
		}
		w.receipts = kept
	}
}
