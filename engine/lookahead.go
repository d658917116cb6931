package engine

import "bytes"

// ascendingRun is the number of ascending keys after which more of them are expected.
const ascendingRun = 8

// lookAhead reads the keys of one table. Files are often sorted. While keys ascend, it keeps
// an iterator at the next stored key, and knows without a look-up that the keys before
// that are absent. The keys that it is asked for must not change in the store meanwhile.
type lookAhead struct {
	Reader
	prefix []byte
	last   []byte // the previous key
	run    int    // keys in ascending order so far
	it     Iterator
	more   bool // it is at a key
}

func (l *lookAhead) Get(key, dst []byte) ([]byte, bool, error) {
	if l.run++; bytes.Compare(key, l.last) < 0 || !bytes.HasPrefix(key, l.prefix) {
		l.run = 0
	}
	l.last = append(l.last[:0], key...)
	if l.run < ascendingRun {
		return l.Reader.Get(key, dst)
	}
	if l.it == nil {
		l.it = l.NewIter(l.prefix, prefixEnd(l.prefix))
	}
	if l.run == ascendingRun || l.more && bytes.Compare(l.it.Key(), key) < 0 {
		if l.more = l.it.SeekGE(key); !l.more {
			return nil, false, l.it.Err()
		}
	}
	if !l.more || !bytes.Equal(l.it.Key(), key) {
		return nil, false, nil
	}
	return append(dst[:0], l.it.Value()...), true, nil
}

// close returns the reader that it wrapped.
func (l *lookAhead) close() Reader {
	if l.it != nil {
		_ = l.it.Close() // Get has returned its error
	}
	return l.Reader
}
