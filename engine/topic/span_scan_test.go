package topic

import (
	"bytes"
	"testing"
)

// deletedKeys is a store that has only deleted keys. It counts those that scans pass over.
type deletedKeys struct {
	keys   [][]byte
	passed int
}

func (*deletedKeys) Get([]byte) ([]byte, error) { return nil, nil }

func (d *deletedKeys) Scan(prefix, from []byte, _ func(key, record []byte) bool) error {
	for _, key := range d.keys {
		if bytes.HasPrefix(key, prefix) && bytes.Compare(key, from) >= 0 {
			d.passed++
		}
	}
	return nil
}

func TestAStaleReceiptPassesOverFewDeletedSpans(t *testing.T) {
	store := &deletedKeys{}
	c := &consumer{tx: &txn{source: store}}
	c.followers, c.cursor = 1, 2000
	for last := range c.cursor {
		store.keys = append(store.keys, c.spanKey(last))
	}
	for offset := range uint64(600) {
		store.passed = 0
		if p := c.spanAround(offset); p != nil || store.passed < maxSpan-1 || store.passed > 3*maxSpan {
			t.Fatalf("offset %d: found %v after %d keys", offset, p, store.passed)
		}
	}
}
