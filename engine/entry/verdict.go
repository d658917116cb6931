package entry

// repeatedWithin is the number of checkpoints within which one may be in the log again.
const repeatedWithin = 4

// Reached is a checkpoint with the position at which a replica has met it.
type Reached struct {
	Checkpoint, Revision uint64
	Running              [32]byte
}

// Among returns the index of the checkpoint that the verdict is about, or -1. at returns a replica's last n
// checkpoints, the oldest first.
//
// A checkpoint that was proposed again may be in the log twice, and a replica that has started in between knows
// only the second. That one is not judged. If the replica is wrong, a later verdict shows it.
func (v *Verdict) Among(n int, at func(i int) Reached) int {
	first := -1
	for i := range n {
		switch k := at(i); {
		case k == Reached{v.Checkpoint, v.Revision, v.Running}:
			return i
		case k.Checkpoint == v.Checkpoint && first < 0:
			first = i
		}
	}
	if first >= 0 && first < repeatedWithin && at(0).Revision > v.Revision && !v.Chosen {
		return -1
	}
	return first
}
