package txlog

import (
	"testing"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// oneTerm is a log store in which all entries have the term of the last one that was written. It counts its reads.
type oneTerm struct {
	raftio.ILogDB
	term  uint64
	reads int
}

func (o *oneTerm) SaveRaftState(updates []raftpb.Update, _ uint64) error {
	for _, e := range updates[0].EntriesToSave {
		o.term = e.Term
	}
	return nil
}

func (o *oneTerm) IterateEntries(entries []raftpb.Entry, size, _, _, low, _, _ uint64) ([]raftpb.Entry, uint64, error) {
	o.reads++
	return append(entries, raftpb.Entry{Index: low, Term: o.term, Cmd: []byte("x")}), size + 1, nil
}

func TestAnElectionReadsTheLastTermOnce(t *testing.T) {
	inner := &oneTerm{term: 3}
	s := wrap(inner)
	expect := func(index, term uint64, reads int) {
		t.Helper()
		got, _, err := s.IterateEntries(nil, 0, 1, 1, index, index+1, 0)
		if err != nil || len(got) != 1 || got[0].Index != index || got[0].Term != term || inner.reads != reads {
			t.Fatalf("entry %d: got %+v, %v after %d reads, want term %d after %d", index, got, err, inner.reads, term, reads)
		}
	}
	save := func(u []raftpb.Update) {
		t.Helper()
		if err := s.SaveRaftState(u, 1); err != nil {
			t.Fatal(err)
		}
	}
	expect(7, 3, 1)
	save(update(raftpb.State{Term: 4, Vote: 2}))
	expect(7, 3, 1)
	save(update(raftpb.State{Term: 4, Vote: 2}, 7)) // the new leader replaces the entry
	expect(7, 4, 2)
	expect(6, 4, 3)
	if got, _, _ := s.IterateEntries(nil, 0, 1, 1, 6, 7, libraryReadBytes); len(got[0].Cmd) == 0 {
		t.Error("an entry that is read to be applied has no contents")
	}
}
