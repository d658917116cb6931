package txlog

import (
	"sync"
	_ "unsafe" // for go:linkname
)

// The library keeps the entries that a replica has not applied yet in a slice. Whenever the last of
// them is applied, it allocates a new slice with room for entrySliceSize entries. The default of
// 512 means 40 kB to clear and collect for every entry of the log, on every replica. The library
// has no setting for it.
//
//go:linkname entrySliceSize github.com/lni/dragonboat/v4/internal/raft.entrySliceSize
var entrySliceSize uint64

// minEntrySliceSize is the free room below which the library also allocates a new slice.
//
//go:linkname minEntrySliceSize github.com/lni/dragonboat/v4/internal/raft.minEntrySliceSize
var minEntrySliceSize uint64

// The library spreads a replica's open proposals over pendingProposalShards tables, and visits each
// twice per tick. A group has only a few proposals at a time, so one table is enough.
//
//go:linkname pendingProposalShards github.com/lni/dragonboat/v4.pendingProposalShards
var pendingProposalShards uint64

// incomingProposalsMaxLen is the length of two queues that the library allocates for each replica.
//
//go:linkname incomingProposalsMaxLen github.com/lni/dragonboat/v4.incomingProposalsMaxLen
var incomingProposalsMaxLen uint64

// smallEntrySlices makes all of these small; the slices grow if more entries wait. It must be
// called before the first replica starts, because the library only reads the variables.
var smallEntrySlices = sync.OnceFunc(func() {
	entrySliceSize, minEntrySliceSize = 16, 4
	pendingProposalShards, incomingProposalsMaxLen = 1, MaxInFlight
})
