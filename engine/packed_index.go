package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
)

// The index of a slice is a hash table of indexBlocks blocks. A block lists its outcomes
// in the order of their execution, each as a tag and the number of its record. Blocks are
// stored as they are in memory, so sealing a slice needs no pause for sorting.
const (
	indexBlocks     = 512
	indexEntryBytes = 8
	recordBits      = 18
	tagBits         = 8*indexEntryBytes - recordBits
)

// idHash is the number of a block, followed by a tag. Its lowest bit is set for a client's
// key. Different ids may have the same hash: only the record decides.
type idHash uint64

// hashID hashes an id in the form of appendID. With a weaker function, a client could
// choose many keys that collide, and slow down every replica.
func hashID(id []byte) idHash {
	sum := sha256.Sum256(id)
	return idHash(binary.LittleEndian.Uint64(sum[:]))&packing.hashMask&^idClient | idHash(id[0])
}

func (h idHash) block() uint32  { return uint32(h >> tagBits) }
func (h idHash) tag() uint64    { return uint64(h) & (1<<tagBits - 1) }
func (h idHash) isClient() bool { return h&idClient != 0 }

// recordsOf returns the records that a block lists for a hash, in ascending order.
func recordsOf(block []byte, h idHash) (records []uint32) {
	for tag := h.tag(); len(block) >= indexEntryBytes; block = block[indexEntryBytes:] {
		if e := binary.LittleEndian.Uint64(block); e>>recordBits == tag {
			records = append(records, uint32(e&(1<<recordBits-1)))
		}
	}
	return records
}

// OutcomeIndex locates a Machine's latest outcomes, whose index is not stored yet. It has
// at most 2 MiB of entries. Views may use it while the Machine runs.
type OutcomeIndex struct {
	mu      sync.Mutex // the Machine is the only writer, and reads without it
	slice   uint32
	records uint32
	blocks  [][]byte // only appended to; nil while the slice is empty
}

func (x *OutcomeIndex) add(h idHash, record uint32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.blocks == nil {
		x.blocks = make([][]byte, indexBlocks)
	}
	block := &x.blocks[h.block()]
	*block = binary.LittleEndian.AppendUint64(*block, h.tag()<<recordBits|uint64(record))
	x.records = record + 1
}

func (x *OutcomeIndex) reset(slice uint32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.slice, x.records, x.blocks = slice, 0, nil
}

func (x *OutcomeIndex) block(h idHash) []byte {
	if x.blocks == nil {
		return nil
	}
	return x.blocks[h.block()]
}

// blockAt returns the block for a hash if the index covers the open slice of a state. The
// block may also list later records.
func (x *OutcomeIndex) blockAt(s *packedState, h idHash) (block []byte, ok bool) {
	if x == nil {
		return nil, false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.block(h), x.slice == s.open && x.records >= s.records
}
