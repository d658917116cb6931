package replica

import (
	"cmp"
	"slices"

	"lockstep/engine/store"
	"lockstep/router/node/config"
)

// maxRowShare limits the cached rows of one group. Its transactions wait while the cache's hash
// table doubles, and that takes longer as the table grows.
const maxRowShare = 1 << 30

// memTableBytes returns the size of the write buffer for the next replica.
func (rs *Set) memTableBytes() int {
	buffers := config.ExpectedGroups * config.MemTablesPerStore * max(int(rs.serving.Load()), 1)
	bytes := rs.Self.Config.MemTableBytes / buffers
	if most := rs.Self.Meter.MostUnflushed(); most > 0 {
		bytes = min(bytes, int(most))
	}
	return min(max(bytes, store.MinMemTableBytes), store.MaxMemTableBytes)
}

// shareRows divides the memory for rows anew, and takes it back from idle replicas that have too much.
func (rs *Set) shareRows(all []*Replica) {
	used := make([]int, len(all))
	for i, c := range all {
		used[i] = c.State.TrimRows()
	}
	rs.rowShare.Store(int64(rowShare(cmp.Or(rs.Self.Config.RowBytes, config.RowMemory), used)))
}

// rowShare returns how much each replica may use. The large ones get equal parts of what the small
// ones leave.
func rowShare(budget int, used []int) int {
	slices.Sort(used)
	for len(used) > 1 && used[0] < budget/len(used) {
		budget, used = budget-used[0], used[1:]
	}
	return min(max(budget/max(len(used), 1), config.MinRowMemory), maxRowShare)
}
