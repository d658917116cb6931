package txlog

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A witness is sent an entry after it is on this host's disk and the copies that keep up have it. A
// slow copy delays it only once.
func TestMessagesToWitnessesWaitForDiskAndCopies(t *testing.T) {
	const grace = 50 * time.Millisecond
	w := newWithholding(grace)
	start := time.Now()
	var queue []heldBack
	replicate := func(at time.Duration, index uint64) {
		entry := raftpb.Entry{Index: index, Term: 4, Type: raftpb.ApplicationEntry}
		w.sent(&raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 2, Term: 4, Entries: []raftpb.Entry{entry}})
		entry.Type = raftpb.MetadataEntry
		m := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 3, Term: 4, Entries: []raftpb.Entry{entry}}
		if !w.forWitness(&m) {
			t.Fatal("the message does not count as one for a witness")
		}
		queue = append(queue, heldBack{message: m, since: start.Add(at)})
	}
	write := func(index uint64) {
		w.wrote([]raftpb.Update{{ShardID: 1, ReplicaID: 1, EntriesToSave: []raftpb.Entry{{Index: index, Term: 4}}}})
	}
	hear := func(index uint64) {
		w.heard([]raftpb.Message{{Type: raftpb.ReplicateResp, ShardID: 1, From: 2, To: 1, Term: 4, LogIndex: index}})
	}
	expect := func(at time.Duration, what string, want int) {
		t.Helper()
		ready, rest, _, _ := w.take(queue, start.Add(at))
		if queue = rest; len(ready) != want {
			t.Fatalf("%s: %d messages may be sent, want %d", what, len(ready), want)
		}
	}
	config := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 2, Term: 4, Entries: []raftpb.Entry{{Index: 9, Term: 4, Type: raftpb.ConfigChangeEntry}}}
	replicate(0, 10)
	if w.forWitness(&config) {
		t.Fatal("a change of members is withheld from a copy")
	}
	hear(10)
	expect(grace*2, "not on disk, whoever else has it", 0)
	write(10)
	expect(grace*2, "on disk and with the copy", 1)

	replicate(0, 11)
	write(11)
	expect(grace/2, "on disk, not with the copy", 0)
	expect(grace, "the copy takes too long", 1)
	replicate(grace, 12)
	write(12)
	expect(grace, "and is not waited for again", 1)
	hear(12)
	replicate(grace, 13)
	write(13)
	expect(grace, "until it has caught up", 0)
	hear(13)
	expect(grace, "and has this one as well", 1)

	replicate(0, 14)
	write(14)
	w.processEnded(func(key replicaKey) bool { return key == replicaKey{1, 3} })
	expect(0, "another process is gone", 0)
	w.processEnded(func(key replicaKey) bool { return key == replicaKey{1, 2} })
	expect(0, "the copy's process is gone", 1)
	hear(14)

	write(12) // another leader's entry replaces entry 12
	replicate(0, 13)
	hear(13)
	expect(0, "what was on disk is not any more", 0)
	write(20)
	w.wrote([]raftpb.Update{{ShardID: 1, ReplicaID: 1, Snapshot: raftpb.Snapshot{Index: 12}}})
	expect(0, "a snapshot has replaced a longer log", 0)
	expect(2*w.limit, "what waits too long is Raft's to send again", 0)
	if len(queue) != 0 {
		t.Fatal("it still waits")
	}
}

// In each profile, a dead copy is given up before messages that wait for it are dropped. Otherwise
// the repeated messages would wait for it again.
func TestADeadCopyIsGivenUpInEachProfile(t *testing.T) {
	for _, profile := range []Profile{LAN(), WAN()} {
		patience := max(500*time.Millisecond, time.Duration(profile.ElectionTicks)*profile.Tick)
		w := newWithholding((&Host{cfg: Config{Profile: profile}}).copyPatience())
		entry := raftpb.Entry{Index: 10, Term: 4, Type: raftpb.ApplicationEntry}
		w.sent(&raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 2, Term: 4, Entries: []raftpb.Entry{entry}})
		w.wrote([]raftpb.Update{{ShardID: 1, ReplicaID: 1, EntriesToSave: []raftpb.Entry{entry}}})
		entry.Type = raftpb.MetadataEntry
		m := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 3, Term: 4, Entries: []raftpb.Entry{entry}}
		start := time.Now()
		queue := []heldBack{{message: m, since: start}}
		for at := time.Duration(0); ; at += profile.Tick {
			ready, rest, _, _ := w.take(queue, start.Add(at))
			if len(ready) == 1 && at >= patience {
				break
			}
			if len(rest) != 1 || at > patience {
				t.Fatalf("%s: after %v %d messages may be sent and %d wait", profile.Name, at, len(ready), len(rest))
			}
		}
	}
}

// A copy isn't told that an entry is committed until it is on this host's disk.
func TestCommitsAreReportedOnlyWhenOnDisk(t *testing.T) {
	w := newWithholding(time.Second)
	start := time.Now()
	message := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 2, Term: 4, Commit: 8, Entries: []raftpb.Entry{{Index: 8, Term: 4}}}
	if !w.early(&message) {
		t.Error("nothing is on disk, but entry 8 is reported as committed")
	}
	queue := []heldBack{{message: message, since: start, copy: true}}
	for saved, want := range map[uint64]int{7: 0, 8: 1, 9: 1} {
		w.wrote([]raftpb.Update{{ShardID: 1, ReplicaID: 1, State: raftpb.State{Term: 4, Commit: saved}, EntriesToSave: []raftpb.Entry{{Index: saved, Term: 4}}}})
		if ready, _, _, _ := w.take(queue, start); len(ready) != want || w.early(&message) != (want == 0) {
			t.Errorf("the last entry on disk is %d, but %d messages report entry 8 as committed", saved, len(ready))
		}
	}
}

// withhold recognizes an only voter's entries by their commit index, so dropNotices must leave it in.
func TestABusyOnlyVoterSendsNothingUnsaved(t *testing.T) {
	l, now := linkTo(t, false), time.Now()
	l.closed = true // nothing is released
	for index := range uint64(3) {
		m := raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: 3, LogIndex: index, Commit: index + 1, Entries: []raftpb.Entry{{Index: index + 1}}}
		batch := raftpb.MessageBatch{Requests: l.dropNotices([]raftpb.Message{m}, now)}
		if l.withhold(&batch); len(batch.Requests) > 0 {
			t.Errorf("entry %d leaves before it is on disk", index+1)
		}
		clear(l.behind)
	}
}
