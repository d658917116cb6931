package sql

import "lockstep/engine/value"

// mergedRows is a hash table of rows that keeps their order. It has no pointer for each row, and usually
// none for its key, because a search in many rows mostly waits for memory.
type mergedRows struct {
	width  int
	values []value.Value // row after row
	short  map[uint64]int
	long   map[string]int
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

// find returns the last row with a key, or nil.
func (m *mergedRows) find(key []byte) []value.Value {
	var end int
	if n, isShort := packed(key); isShort {
		end = m.short[n]
	} else {
		end = m.long[string(key)]
	}
	if end == 0 {
		return nil
	}
	return m.values[end-m.width : end]
}

// add appends a row of nulls.
func (m *mergedRows) add(key []byte) []value.Value {
	if m.short == nil {
		m.short, m.long = map[uint64]int{}, map[string]int{}
	}
	m.values = append(m.values, make([]value.Value, m.width)...)
	end := len(m.values)
	if n, isShort := packed(key); isShort {
		m.short[n] = end
	} else {
		m.long[string(key)] = end
	}
	return m.values[end-m.width:]
}

func (m *mergedRows) isEmpty() bool { return len(m.values) == 0 }

func (m *mergedRows) count() int { return len(m.values) / m.width }

// dropFirst ends the searches.
func (m *mergedRows) dropFirst() { m.values, m.short, m.long = m.values[m.width:], nil, nil }
