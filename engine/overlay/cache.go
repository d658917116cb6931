package overlay

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"lockstep/engine/keyspace"
)

// rowCache keeps rows in their stored form: all that changed since the last commit, and
// others as far as memory allows. Rows are records in large chunks, which the garbage
// collector need not scan. Finding a row touches two places in memory, and a write
// usually changes it in place.
type rowCache struct {
	seed  maphash.Seed // random, so that nobody can choose colliding keys; it affects no result
	table []cacheCell  // linear probing; the length is a power of two
	count int          // rows

	chunks [][]byte // by number; 0 is not used
	queue  []uint32 // numbers of the chunks, oldest first
	unused []uint32 // numbers without a chunk
	bytes  int      // of table and chunks

	dirty []dirtyRow

	expected []uint32 // hashes of the keys for Touch
	touched  byte     // keeps the compiler from removing its reads
}

const (
	cacheChunk    = 32 << 10 // a larger record gets a chunk of its own
	recordAlign   = 8
	chunkPlaces   = cacheChunk / recordAlign
	minCacheCells = 16
	cellBytes     = 8
)

// rowPlace is the chunk and the offset of a record; 0: there is none. It is valid until
// that row is written or any row is evicted.
type rowPlace uint32

type cacheCell struct {
	hash  uint32
	place rowPlace
}

// dirtyRow is a row to be committed. table and head nearly always decide the order, so
// that sorting rarely has to read the record.
type dirtyRow struct {
	head  uint64 // first eight bytes of the row's key
	table uint32
	place rowPlace
}

// rowRecord begins with a header, the key, the row, and spare bytes. An empty row means
// that the key has none.
type rowRecord []byte

// Offsets in a record.
const (
	recordDirty  = 0  // position in rowCache.dirty, counted from 1; 0: the row is committed
	recordRowLen = 4  // four bytes
	recordKeyLen = 8  // two bytes
	recordSpare  = 10 // number of bytes by which the row can grow
	recordUses   = 11 // counts up to usedAgain, or is replaced
	recordKey    = 12
)

const (
	usedAgain = 2    // the row survives the next eviction of its chunk
	replaced  = 0xff // the row has a newer record
	minSpare  = 2    // revisions and counters get longer
	maxSpare  = 0xff
)

func (r rowRecord) dirty() int     { return int(binary.LittleEndian.Uint32(r[recordDirty:])) }
func (r rowRecord) setDirty(n int) { binary.LittleEndian.PutUint32(r[recordDirty:], uint32(n)) }
func (r rowRecord) rowLen() int    { return int(binary.LittleEndian.Uint32(r[recordRowLen:])) }
func (r rowRecord) keyEnd() int    { return recordKey + int(binary.LittleEndian.Uint16(r[recordKeyLen:])) }
func (r rowRecord) room() int      { return r.rowLen() + int(r[recordSpare]) }
func (r rowRecord) key() []byte    { return r[recordKey:r.keyEnd()] }
func (r rowRecord) row() []byte    { return r[r.keyEnd():][:r.rowLen()] }
func (r rowRecord) use()           { r[recordUses] = min(r[recordUses]+1, usedAgain) }

func (r rowRecord) setRow(row []byte, room int) {
	binary.LittleEndian.PutUint32(r[recordRowLen:], uint32(len(row)))
	r[recordSpare] = byte(room - len(row))
	copy(r[r.keyEnd():], row)
}

func newRowCache() rowCache {
	c := rowCache{seed: maphash.MakeSeed(), chunks: make([][]byte, 1)}
	c.resize(minCacheCells)
	return c
}

func (c *rowCache) record(p rowPlace) rowRecord {
	return c.chunks[p/chunkPlaces][p%chunkPlaces*recordAlign:]
}

// cell returns the position of a key in the table, or the empty one where it belongs.
func (c *rowCache) cell(key []byte) (at, hash uint32) {
	hash, mask := uint32(maphash.Bytes(c.seed, key)), uint32(len(c.table)-1)
	for at = hash & mask; ; at = (at + 1) & mask {
		if x := c.table[at]; x.place == 0 || x.hash == hash && bytes.Equal(c.record(x.place).key(), key) {
			return at, hash
		}
	}
}

// locate finds a row. It changes nothing, so several goroutines may call it.
func (c *rowCache) locate(key []byte) rowPlace {
	at, _ := c.cell(key)
	return c.table[at].place
}

// insert appends a record for a key. It replaces the key's record if there is one.
func (c *rowCache) insert(key, row []byte) rowPlace {
	if 4*c.count >= 3*len(c.table) {
		c.resize(2 * len(c.table))
	}
	size := (recordKey + len(key) + len(row) + minSpare + recordAlign - 1) &^ (recordAlign - 1)
	p := c.allocate(size)
	r := c.record(p)
	binary.LittleEndian.PutUint16(r[recordKeyLen:], uint16(len(key)))
	copy(r[recordKey:], key)
	r.setRow(row, size-r.keyEnd())

	at, hash := c.cell(key)
	before := c.table[at].place
	c.table[at] = cacheCell{hash, p}
	if before == 0 {
		c.count++
		return p
	}
	old := c.record(before)
	r[recordUses], old[recordUses] = usedAgain-1, replaced
	if n := old.dirty(); n > 0 {
		r.setDirty(n)
		c.dirty[n-1].place = p
	}
	return p
}

// update changes the row of a key, whose record is at p if it has one. The row stays in
// memory until it is committed.
func (c *rowCache) update(p rowPlace, key, row []byte) rowPlace {
	if p == 0 || !c.record(p).overwrite(row) {
		p = c.insert(key, row)
	}
	if r := c.record(p); r.dirty() == 0 {
		var head [8]byte
		copy(head[:], key[keyspace.PrefixBytes:])
		c.dirty = append(c.dirty, dirtyRow{binary.BigEndian.Uint64(head[:]), binary.BigEndian.Uint32(key[1:]), p})
		r.setDirty(len(c.dirty))
	}
	return p
}

func (r rowRecord) overwrite(row []byte) (fits bool) {
	room := r.room()
	if len(row) > room || room-len(row) > maxSpare {
		return false
	}
	r.setRow(row, room)
	return true
}

// allocate returns zeroed memory at the end of the newest chunk.
func (c *rowCache) allocate(size int) rowPlace {
	var n uint32
	if len(c.queue) > 0 {
		n = c.queue[len(c.queue)-1]
	}
	if cap(c.chunks[n])-len(c.chunks[n]) < size {
		if last := len(c.unused) - 1; last >= 0 {
			n, c.unused = c.unused[last], c.unused[:last]
		} else {
			n, c.chunks = uint32(len(c.chunks)), append(c.chunks, nil)
		}
		c.chunks[n] = make([]byte, 0, max(size, cacheChunk))
		c.queue = append(c.queue, n)
		c.bytes += cap(c.chunks[n])
	}
	at := len(c.chunks[n])
	c.chunks[n] = c.chunks[n][:at+size]
	return rowPlace(n*chunkPlaces + uint32(at/recordAlign))
}

func (c *rowCache) resize(cells int) {
	old, mask := c.table, uint32(cells-1)
	c.table = make([]cacheCell, cells)
	c.bytes += (cells - len(old)) * cellBytes
	for _, x := range old {
		if x.place == 0 {
			continue
		}
		at := x.hash & mask
		for c.table[at].place != 0 {
			at = (at + 1) & mask
		}
		c.table[at] = x
	}
}

// forget removes a key from the table. Later cells move up, so that no search ends early.
func (c *rowCache) forget(key []byte) {
	hole, _ := c.cell(key)
	mask := uint32(len(c.table) - 1)
	for at := (hole + 1) & mask; c.table[at].place != 0; at = (at + 1) & mask {
		if (at-c.table[at].hash)&mask >= (at-hole)&mask {
			c.table[hole], hole = c.table[at], at
		}
	}
	c.table[hole] = cacheCell{}
	c.count--
}

// takeDirty visits the changed rows in key order. They count as committed from then on.
func (c *rowCache) takeDirty(visit func(key, row []byte)) {
	c.sort(c.dirty, keyspace.PrefixBytes)
	for _, d := range c.dirty {
		c.record(d.place).setDirty(0) // in a loop of its own, so that the processor loads many records at once
	}
	for _, d := range c.dirty {
		r := c.record(d.place)
		visit(r.key(), r.row())
	}
	c.dirty = c.dirty[:0]
}

// sort sorts rows whose heads have the bytes of their keys from an offset on. Keys often
// begin alike. Rows with equal heads get the next bytes as their heads, so that a record is
// loaded once, and not for each comparison.
func (c *rowCache) sort(rows []dirtyRow, offset int) {
	slices.SortFunc(rows, compareHeads)
	offset += 8
	for len(rows) > 0 {
		n := 1
		for n < len(rows) && compareHeads(rows[0], rows[n]) == 0 {
			n++
		}
		alike := rows[:n]
		rows = rows[n:]
		if n < 4 || offset > 64 {
			slices.SortFunc(alike, func(x, y dirtyRow) int { return bytes.Compare(c.record(x.place).key(), c.record(y.place).key()) })
			continue
		}
		for i := range alike {
			var head [8]byte
			key := c.record(alike[i].place).key()
			copy(head[:], key[min(offset, len(key)):])
			alike[i].head = binary.BigEndian.Uint64(head[:])
		}
		c.sort(alike, offset)
	}
}

func compareHeads(x, y dirtyRow) int {
	if x.table != y.table {
		return cmp.Compare(x.table, y.table)
	}
	return cmp.Compare(x.head, y.head)
}

// maxSpared limits the rows that one call of shrink keeps because they were used again. If
// all rows were, it would otherwise move the whole cache while transactions wait.
const maxSpared = 16 << 10

// shrink frees the oldest chunks until the cache is within a limit or has only rows that
// are not committed. Rows that were used again move to the newest chunk.
func (c *rowCache) shrink(limit int) {
	spared := 0
	for left := 2 * len(c.queue); left > 0 && len(c.queue) > 0 && c.bytes > limit; left-- {
		n := c.queue[0]
		c.queue = c.queue[1:]
		for r := rowRecord(c.chunks[n]); len(r) > 0; r = r[r.keyEnd()+r.room():] {
			switch {
			case r[recordUses] == replaced:
			case r.dirty() > 0 || r[recordUses] == usedAgain && spared < maxSpared:
				c.insert(r.key(), r.row())
				spared++
			default:
				c.forget(r.key())
			}
		}
		c.bytes -= cap(c.chunks[n])
		c.chunks[n], c.unused = nil, append(c.unused, n)
		for len(c.table) > max(minCacheCells, 4*c.count) {
			c.resize(len(c.table) / 2)
		}
	}
}
