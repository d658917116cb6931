package overlay

import "hash/maphash"

// touchBytes reaches a record's second line in the processor's cache, where a short row ends.
const touchBytes = 80

// Expect notes the key of a row for Touch.
func (c *rowCache) Expect(key []byte) {
	c.expected = append(c.expected, uint32(maphash.Bytes(c.seed, key)))
}

// Touch loads the expected rows into the processor's cache, and returns how many it found. A look-up in
// a large cache waits for memory twice. In these short loops the processor waits for many rows at once.
func (c *rowCache) Touch() int {
	mask := uint32(len(c.table) - 1)
	var sum byte
	for _, hash := range c.expected {
		sum += byte(c.table[hash&mask].place)
	}
	places := c.expected[:0]
	for _, hash := range c.expected {
		at := hash & mask
		for c.table[at].place != 0 && c.table[at].hash != hash {
			at = (at + 1) & mask
		}
		if p := c.table[at].place; p != 0 {
			places = append(places, uint32(p))
		}
	}
	for _, p := range places {
		r := c.record(rowPlace(p))
		sum += r[0] + r[min(len(r)-1, touchBytes)]
	}
	c.expected, c.touched = places[:0], sum
	return len(places)
}
