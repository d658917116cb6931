package txlog

import "github.com/lni/dragonboat/v4/raftpb"

// asksForTerm reports whether the library reads an entry only to learn its term.
func asksForTerm(low, high, most uint64) bool { return most == 0 && high == low+1 }

// readTerm returns an entry with only its index and term, and remembers them.
//
// After a start, the library has no entry in memory. It then asks for the term of the last one at each
// step of an election, even for messages that it doesn't log. If many groups elect at once, those
// reads delay all votes, and the elections never end.
func (s *logStore) readTerm(key replicaKey, index uint64) ([]raftpb.Entry, error) {
	s.mu.Lock()
	known := s.of(key).term
	s.mu.Unlock()
	if known.Index != index {
		entries, _, err := s.ILogDB.IterateEntries(nil, 0, key.shard, key.replica, index, index+1, 0)
		if err != nil || len(entries) == 0 {
			return nil, err
		}
		known = EntryID{Index: entries[0].Index, Term: entries[0].Term}
		s.mu.Lock()
		s.of(key).term = known
		s.mu.Unlock()
	}
	return []raftpb.Entry{{Index: known.Index, Term: known.Term}}, nil
}
