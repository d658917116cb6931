package txlog

import (
	"errors"

	"github.com/lni/dragonboat/v4/raftio"
)

// Sealed returns the number of the last Seal, or 0. An owner that has lost its own record continues from it.
func (h *Host) Sealed() (number uint64, err error) {
	err = h.withLog(func(s *logStore) error {
		seal, err := s.ReadRaftState(sealShard, 1, 0)
		if number = seal.State.Commit; errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		return err
	})
	return number, err
}
