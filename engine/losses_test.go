package engine_test

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
)

func (l *lab) reportLoss(id string, revision uint64) {
	loss := participant.Loss{Revision: revision, ID: entry.ID{Key: id}, Coordinator: "other"}
	l.must(l.run("", participant.Report{Losses: []participant.Loss{loss}}.Operation()))
}

func (l *lab) wantLosses(want ...string) {
	l.t.Helper()
	var got []string
	err := l.view().Losses(func(loss participant.Loss) bool {
		got = append(got, fmt.Sprint(loss.ID.Key, "@", loss.Revision))
		return true
	})
	if err != nil || !slices.Equal(got, want) {
		l.t.Errorf("the losses are %v, want %v (%v)", got, want, err)
	}
}

// A group that has outvoted a copy uses that copy's revisions again, and can lose both.
func TestTwoLossesWithOneRevisionAreEachListedOnce(t *testing.T) {
	l := newLab(t, engine.FormatTenants, fenceSchema)
	reportAll := func() {
		l.reportLoss("first", 7)
		l.reportLoss("second", 7)
		l.reportLoss("third", 8)
	}
	reportAll()
	reportAll()
	l.wantLosses("first@7", "second@8", "third@9")

	l.must(l.run("", participant.Repair{Revision: 7}.Operation()))
	l.must(l.run("", participant.Repair{Revision: 8}.Operation()))
	reportAll()
	l.wantLosses("third@9")
}

func TestALossOfAnOlderFormatStandsForItsRevision(t *testing.T) {
	l := newLab(t, engine.FormatUpkeep, fenceSchema)
	l.reportLoss("first", 7)
	l.reportLoss("second", 7)
	l.wantLosses("first@7")

	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatTenants}))
	l.reportLoss("first", 7)
	l.reportLoss("third", 6)
	l.reportLoss("fourth", 6)
	l.wantLosses("third@6", "first@7", "fourth@8")
}

func attemptAt(attempt string, revision uint64) participant.Loss {
	return participant.Loss{Revision: revision, ID: entry.ID{Key: "twice"}, Coordinator: "other", Attempt: attempt}
}

func TestTwoAttemptsAreEachListedOnce(t *testing.T) {
	for _, revision := range []uint64{7, 8, 9} { // the first attempt's own, the one that it gets, and the next
		l := newLab(t, engine.FormatTenants, fenceSchema)
		l.reportLoss("other", 7)
		first, second := attemptAt("a", 7), attemptAt("ab", revision)
		for _, loss := range []participant.Loss{first, second, second, first} {
			l.must(l.run("", loss.Listing(engine.FormatTenants)))
		}
		l.wantLosses("other@7", "twice@8", "twice@9")

		l.must(l.run("", first.Withdrawal()))
		l.wantLosses("other@7", "twice@9")
	}
}

// A reporter may not know yet that the format was raised.
func TestAnAttemptIsListedOnceWithAndWithoutItsName(t *testing.T) {
	for _, formats := range [][]uint32{{engine.FormatUpkeep, engine.FormatTenants}, {engine.FormatTenants, engine.FormatUpkeep}} {
		l := newLab(t, engine.FormatTenants, fenceSchema)
		for _, format := range formats {
			l.must(l.run("", attemptAt("a", 7).Listing(format)))
		}
		l.wantLosses("twice@7")
	}
}

// The first attempt's revision belongs to another loss, so it takes that of the second attempt. Neither has a name.
func TestAMergeKeepsALossThatStandsForBothAttempts(t *testing.T) {
	l := newLab(t, engine.FormatTenants, fenceSchema)
	l.reportLoss("other", 7)
	l.reportLoss("twice", 7)
	l.reportLoss("twice", 8)
	first := participant.Loss{Revision: 7, ID: entry.ID{Key: "twice"}, Coordinator: "other"}
	second := first
	second.Revision++
	l.must(l.run("", participant.Merge(first, second)))
	l.wantLosses("other@7", "twice@8")
}
