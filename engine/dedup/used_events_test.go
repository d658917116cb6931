package dedup_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"lockstep/engine"
	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/store"
)

// Merges of used ids take many commits. So crashes, snapshots, an erasure's rewrite and restores all meet unfinished ones.
func TestUsedIDsSurviveEventsDuringAMerge(t *testing.T) {
	const steps, idsPerStep = 120, 25 // one merge of the second level ends
	dedup.ShrinkUsed(t)
	rng := rand.New(rand.NewPCG(1, 1))
	steady, shaken := newPackedReplica(t), newPackedReplica(t)
	both := func(cmd []byte) []engine.Applied {
		steady.apply(cmd)
		steady.commit()
		return shaken.apply(cmd)
	}
	send := func(first, count int, want outcome.Kind) {
		t.Helper()
		b := entry.Batch{TimeMillis: 1, SchemaVersion: steady.Position().Schema}
		for n := first; n < first+count; n++ {
			b.Items = append(b.Items, steady.item(entry.ID{Key: strconv.Itoa(n)}, ""))
		}
		for i, reply := range both(entry.AppendBatch(nil, &b))[0].Replies {
			if reply.Kind != want {
				t.Fatalf("id %d has the reply %+v, want one of kind %d", first+i, reply, want)
			}
		}
	}
	both(entry.Encode(&entry.Format{Version: engine.FormatSafety, TimeMillis: 1}))
	both(entry.Encode(&entry.Settings{TimeMillis: 1, Version: 1, KeyRetentionMillis: entry.MinKeyRetentionMillis}))

	for step := range steps {
		send(step*idsPerStep, idsPerStep, outcome.Executed)
		switch step % 12 {
		case 3:
			shaken.commit()
			shaken.must(shaken.db.Rewrite(store.RewriteOptions{}))
		case 8:
			steady.restore()
			shaken.restore()
		default:
			shaken.disturb(rng)
		}
	}
	for range 3 { // the outcomes end
		both(entry.Encode(&entry.Tick{TimeMillis: 1, ClockMillis: steady.Position().ClockMillis, Millis: 2 * entry.MinKeyRetentionMillis}))
	}
	for step := range steps {
		send(step*idsPerStep, idsPerStep, outcome.Used)
	}
	if steady.contentDigest() != shaken.contentDigest() {
		t.Error("the replicas store different bytes")
	}
}

// restore makes the state that of a new group. That is no entry, so a crash must not go back before it.
func (r *packedReplica) restore() {
	r.commit()
	r.must(r.MoveTo(engine.Home{Catalog: 1, KeyRetentionMillis: entry.MinKeyRetentionMillis, Fork: true}))
	r.commit()
	r.must(r.db.Flush())
	r.restart()
}
