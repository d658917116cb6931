package verify

import (
	"context"
	"fmt"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

// Each letter is the digest of one of three replicas. "!" is a replica that can't read its data.
func TestTally(t *testing.T) {
	for digests, want := range map[string]string{
		"aaa": "agreed [1 2 3], differed []",
		"aa":  "agreed [1 2], differed []",
		"baa": "agreed [2 3], differed [1]",
		"a!a": "agreed [1 3], differed [2]",
		"abc": "agreed [], differed [1 2 3]",
		"ab":  "agreed [], differed [1 2]",
		"!!a": "agreed [], differed [1 2 3]",
		"a":   "no verdict",
		"":    "no verdict",
	} {
		var votes []vote
		for i, d := range digests {
			v := vote{replica: uint64(i + 1), digests: digestSet{running: string(d)}}
			if d == '!' {
				v.digests.unreadable = "corrupt"
			}
			votes = append(votes, v)
		}
		got := "no verdict"
		if v, ok := tally(votes, 3); ok {
			got = fmt.Sprintf("agreed %v, differed %v", v.Agreed, v.Differed)
		}
		if got != want {
			t.Errorf("%q: %s, want %s", digests, got, want)
		}
	}
}

// Replica 2 has lost, and replica 4 replaces it.
func TestAScrubIsDueAfterAChoiceAndItsRebuilds(t *testing.T) {
	wanted := []catalog.Replica{{ID: 1}, {ID: 4}}
	for _, c := range []struct {
		chosen, due bool
		age         time.Duration
		voters      []uint64
	}{
		{true, true, 0, []uint64{1, 4}}, {true, false, 0, []uint64{1, 2, 4}}, {true, true, time.Hour, []uint64{1, 2, 4}},
		{true, false, time.Hour, []uint64{1}}, {false, false, 0, []uint64{1, 4}},
	} {
		if at := lastScrub(&entry.Verdict{TimeMillis: time.Now().Add(-c.age).UnixMilli(), Chosen: c.chosen, Differed: []uint64{2}}, c.voters, wanted); at.IsZero() != c.due {
			t.Errorf("%+v: the last scrub was at %v", c, at)
		}
	}
}

func TestARunningScrubIsAwaited(t *testing.T) {
	peers := &scriptedPeers{[]string{`{"pending": true}`, `{"revision": 7, "running": "aa", "content": "bb"}`}}
	ver := New(Deps{Self: nodetest.Process(t), Peers: peers})
	got, err := ver.askDigests(t.Context(), 2, digestQuestion{Group: "bank"})
	if want := (digestSet{revision: 7, running: "aa", content: "bb"}); err != nil || got != want {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}

type scriptedPeers struct{ answers []string }

func (p *scriptedPeers) Call(context.Context, uint64, byte, []byte) ([]byte, error) {
	next := p.answers[0]
	p.answers = p.answers[1:]
	return []byte(next), nil
}
