package sql

import "lockstep/engine/value"

const (
	// rowsPerChunk lets many rows grow without a copy, and free their memory while SQLite takes them.
	rowsPerChunk = 1024
	// These are for a row's place in a map. A long key has its bytes besides.
	shortKeyBytes = 32
	longKeyBytes  = 48
)

// mergedRows is a hash table of rows that keeps their order. It has no pointer for each row, and usually
// none for its key, because a search in many rows mostly waits for memory.
type mergedRows struct {
	width          int
	chunks         [][]value.Value // each has row after row
	added, dropped int
	keyBytes       int // that the maps take
	// These have the numbers of rows, from 1.
	short map[uint64]int
	long  map[string]int
}

// packed returns a short key as a number.
func packed(key []byte) (n uint64, isShort bool) {
	const numberBytes = 8
	if len(key) >= numberBytes {
		return 0, false
	}
	n = 1 // it marks the length
	for _, b := range key {
		n = n<<8 | uint64(b)
	}
	return n, true
}

func memoryOfKey(key []byte) int {
	if _, isShort := packed(key); isShort {
		return shortKeyBytes
	}
	return longKeyBytes + len(key)
}

func (m *mergedRows) row(i int) []value.Value {
	return m.chunks[i/rowsPerChunk][i%rowsPerChunk*m.width:][:m.width]
}

// find returns the last row with a key, or nil.
func (m *mergedRows) find(key []byte) []value.Value {
	var number int
	if n, isShort := packed(key); isShort {
		number = m.short[n]
	} else {
		number = m.long[string(key)]
	}
	if number == 0 {
		return nil
	}
	return m.row(number - 1)
}

// add appends a row of nulls.
func (m *mergedRows) add(key []byte) []value.Value {
	switch {
	case m.added == 0: // most reads have few groups, so the first chunk grows with them
		m.chunks, m.short, m.long = make([][]value.Value, 1), map[uint64]int{}, map[string]int{}
	case m.added%rowsPerChunk == 0:
		m.chunks = append(m.chunks, make([]value.Value, 0, rowsPerChunk*m.width))
	}
	last := &m.chunks[len(m.chunks)-1]
	*last = append(*last, make([]value.Value, m.width)...)
	m.added++
	m.keyBytes += memoryOfKey(key)
	if n, isShort := packed(key); isShort {
		m.short[n] = m.added
	} else {
		m.long[string(key)] = m.added
	}
	return m.row(m.added - 1)
}

func (m *mergedRows) isEmpty() bool { return m.count() == 0 }

func (m *mergedRows) count() int { return m.added - m.dropped }

func (m *mergedRows) first() []value.Value { return m.row(m.dropped) }

// dropFirst ends the searches. It returns the bytes that it frees.
func (m *mergedRows) dropFirst() (freed int) {
	freed = m.keyBytes
	m.short, m.long, m.keyBytes = nil, nil, 0
	for _, v := range m.first() {
		freed += memoryOf(v)
	}
	clear(m.first())
	m.dropped++
	if m.dropped%rowsPerChunk == 0 {
		m.chunks[m.dropped/rowsPerChunk-1] = nil
	}
	return freed
}
