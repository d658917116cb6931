package txlog

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"pgregory.net/rapid"
)

// FuzzDecodeBatch checks that decoding messages never panics, and that the library can accept the
// result without stopping the process.
func FuzzDecodeBatch(f *testing.F) {
	for _, m := range []raftpb.Message{
		{Type: raftpb.Heartbeat, To: 1, From: 2, ShardID: 3, Term: 4},
		{Type: raftpb.Replicate, To: 1, From: 2, ShardID: 3, Term: 4, LogIndex: 5, LogTerm: 4, Entries: []raftpb.Entry{
			{Term: 4, Index: 6, Type: raftpb.EncodedEntry, Cmd: []byte("\x00hello")},
			{Term: 4, Index: 7, Type: raftpb.ConfigChangeEntry, Cmd: []byte{8, 1, 16, 1, 24, 1, 34, 0, 40, 0}},
		}},
		{Type: raftpb.InstallSnapshot, To: 1, From: 2, ShardID: 3, Term: 4, Snapshot: raftpb.Snapshot{Index: 9}},
	} {
		b := raftpb.MessageBatch{Requests: []raftpb.Message{m}, DeploymentId: 7, SourceAddress: NodeID(1).target(), BinVer: 210}
		frame, err := b.Marshal()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		batch, _, err := decodeBatch(frame, nil)
		if err != nil {
			return
		}
		for _, m := range batch.Requests {
			if m.To == 0 || m.From == 0 || !raftpb.IsEmptySnapshot(m.Snapshot) || m.Type == raftpb.InstallSnapshot || m.Type == raftpb.LocalTick {
				t.Fatalf("let through: %+v", m)
			}
			for _, e := range m.Entries {
				if e.Type == raftpb.ConfigChangeEntry {
					var change raftpb.ConfigChange
					raftpb.MustUnmarshal(&change, e.Cmd)
				}
			}
		}
	})
}

// FuzzDecodeChunk does the same for chunks of a snapshot.
func FuzzDecodeChunk(f *testing.F) {
	c := raftpb.Chunk{ShardID: 1, ReplicaID: 2, From: 3, Index: 4, Term: 5, ChunkSize: 2, Data: []byte("ab"), Filepath: "/x/snapshot.ss"}
	frame, err := c.Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(frame)
	f.Fuzz(func(_ *testing.T, frame []byte) { _, _ = decodeChunk(frame) })
}

// However large a batch is, its entries arrive once and in order. Every Replicate names the entry
// before its first, and no frame is much larger than the limit.
func TestDividedBatchesCarryTheSameEntries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var batch raftpb.MessageBatch
		index := uint64(10)
		for range rapid.IntRange(1, 4).Draw(t, "messages") {
			m := raftpb.Message{Type: raftpb.Replicate, To: 1, From: 2, ShardID: 3, Term: 9, LogIndex: index, LogTerm: 5}
			for range rapid.IntRange(0, 7).Draw(t, "entries") {
				index++
				size := rapid.SampledFrom([]int{0, 100, 5 << 20, MaxEntryBytes}).Draw(t, "size")
				m.Entries = append(m.Entries, raftpb.Entry{Term: 5, Index: index, Cmd: make([]byte, size)})
			}
			batch.Requests = append(batch.Requests, m)
		}
		var got []uint64
		_ = splitBatch(batch, func(part raftpb.MessageBatch) error {
			for i := range part.Requests {
				m := &part.Requests[i]
				if !valid(m) {
					t.Fatalf("a message would be refused: %+v", m)
				}
				for _, e := range m.Entries {
					got = append(got, e.Index)
				}
			}
			if part.SizeUpperLimit() > maxRaftFrame+MaxEntryBytes+1<<20 {
				t.Fatalf("a frame of %d bytes", part.SizeUpperLimit())
			}
			return nil
		})
		var want []uint64
		for i := uint64(11); i <= index; i++ {
			want = append(want, i)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("entries %v arrived as %v", want, got)
		}
	})
}

// A target is a UUID, as the library requires, and contains the node's id.
func TestTargetsNameNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := NodeID(rapid.Uint64Min(1).Draw(t, "id"))
		if got, ok := parseTarget(id.target()); !ok || got != id {
			t.Fatalf("%s became %s, %v", id, got, ok)
		}
		if got, err := ParseNodeID(id.String()); err != nil || got != id {
			t.Fatalf("%s became %s, %v", id, got, err)
		}
	})
	for _, s := range []string{"", "1", "0000000000000000", "zzzzzzzzzzzzzzzz", "10.0.0.1:7001", targetPrefix + "0000-000000000000"} {
		if id, ok := parseTarget(s); ok {
			t.Errorf("target %q names %s", s, id)
		}
		if id, err := ParseNodeID(s); err == nil {
			t.Errorf("node id %q is %s", s, id)
		}
	}
}

// Entries with only index and term reach a witness, but never a replica with data, and can't be
// proposed.
func TestOnlyWitnessesGetBareEntries(t *testing.T) {
	trace := raftpb.Message{Type: raftpb.Replicate, To: 1, From: 2, ShardID: 3, Term: 4, LogIndex: 5, LogTerm: 4, Entries: []raftpb.Entry{
		{Term: 4, Index: 6, Type: raftpb.MetadataEntry},
	}}
	for _, witness := range []bool{true, false} {
		tr := &transport{transportFactory: transportFactory{witness: func(shard, replica uint64) bool { return witness && shard == 3 && replica == 1 }}}
		frame, err := (&raftpb.MessageBatch{Requests: []raftpb.Message{trace}}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		batch, dropped, err := decodeBatch(frame, nil)
		if err != nil || dropped != 0 {
			t.Fatalf("%d dropped, %v", dropped, err)
		}
		if dropped := tr.dropWitnessEntries(&batch); (dropped == 0) != witness || (len(batch.Requests) == 1) != witness {
			t.Errorf("witness %v: %d dropped", witness, dropped)
		}
	}
	trace.Type = raftpb.Propose
	if valid(&trace) {
		t.Error("an entry with only index and term was proposed")
	}
	trace.Type, trace.Entries[0].Cmd = raftpb.Replicate, []byte("x")
	if valid(&trace) {
		t.Error("an entry with only index and term had a payload")
	}
}

func TestOnlyWitnessesGetEmptySnapshots(t *testing.T) {
	const service, witness = 9, 4
	networks := twoNetworks(t)
	receiver := &transport{chunks: func(raftpb.Chunk) bool { return true }, transportFactory: transportFactory{
		witness: func(_, replica uint64) bool { return replica == witness }, nonVoter: new(Host).nonVoter, log: slog.New(slog.DiscardHandler),
	}}
	networks[1].Handle(service, receiver.receiveChunks)
	conn, err := networks[0].Dial(t.Context(), 2, service)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, to := range []uint64{witness, 2} {
		_ = conn.Send(raftpb.MustMarshal(&raftpb.Chunk{ShardID: 1, ReplicaID: to, From: 1, Index: 7, Term: 4, Filepath: "state", Witness: true}))
		if answer, err := conn.ReadFrame(); err != nil || (answer[0] == chunkTaken) != (to == witness) {
			t.Errorf("replica %d answers %v, %v", to, answer, err)
		}
	}
}
