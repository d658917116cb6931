package dedup

import (
	"testing"

	"lockstep/engine/keyspace"
	"lockstep/engine/store"
)

// These let the tests that need package engine see what they must.
const (
	MaxClockStepMillis = maxClockStepMillis
	LargestSlice       = 1 << recordBits
	AllHashBits        = indexBlocks<<tagBits - 1
	FewHashBits        = 1<<tagBits | 6
)

// SetPacking limits the outcomes of a slice and the bits of a hash until the test ends.
func SetPacking(t *testing.T, sliceOutcomes int, hashMask uint64) {
	before := packing
	t.Cleanup(func() { packing = before })
	packing.sliceOutcomes, packing.hashMask = sliceOutcomes, idHash(hashMask)
}

// ShrinkUsed makes a run of 32 used ids until the test ends.
func ShrinkUsed(t *testing.T) { shrinkUsed(t, usedFilterKeys) }

// Stored is a keyspace.Store.
type Stored struct{ *store.Store }

func (s Stored) NewIter(lo, hi []byte) keyspace.Iterator { return s.Store.NewIter(lo, hi) }
func (s Stored) NewBatch() keyspace.Batch                { return s.Store.NewBatch() }
