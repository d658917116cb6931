package store

import "cmp"

// GetSorted visits the values of ascending keys, in order, until visit returns false. A
// value is valid only during its call. GetSorted is faster than a Get for each key,
// because it opens each table once and keeps its place there.
func (s *Store) GetSorted(keys [][]byte, visit func(value []byte, ok bool) bool) error {
	c, err := s.enter()
	if err != nil {
		return err
	}
	defer c.leave()
	if err := c.fail.readable(); err != nil {
		return err
	}
	it, err := c.db.NewIter(nil)
	if err != nil {
		return readError(err)
	}
	for _, key := range keys {
		var value []byte
		ok := it.SeekPrefixGE(key) // the prefix is the whole key
		if ok {
			value, err = it.ValueAndErr()
		}
		if err = cmp.Or(err, it.Error()); err != nil || !visit(value, ok) {
			break
		}
	}
	if err = cmp.Or(err, it.Close()); err != nil {
		return readError(err)
	}
	return nil
}
