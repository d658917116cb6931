package store

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

func TestGetSortedAgreesWithGet(t *testing.T) {
	s, err := Open(Options{Dir: "copy", InMemory: true})
	check(t, err)
	var keys [][]byte
	for i := range 2000 {
		keys = append(keys, fmt.Appendf(nil, "k%04d", i), fmt.Appendf(nil, "k%04d+", i))
	}
	for step := 3; step < 8; step++ {
		b := s.NewBatch()
		for i := step; i < len(keys); i += step {
			b.Set(keys[i], fmt.Append(nil, step, i))
			b.Delete(keys[i-2])
		}
		b.DeleteRange(keys[100*step], keys[100*step+50])
		check(t, errors.Join(s.Flush(), b.Commit(), b.Close()))
	}
	seen := 0
	err = s.GetSorted(keys, func(got []byte, ok bool) bool {
		if want, exists, err := s.Get(keys[seen], nil); err != nil || ok != exists || !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q, %v (%v)", keys[seen], got, ok, want, exists, err)
		}
		seen++
		return seen < 3900
	})
	if err := errors.Join(err, s.Close()); err != nil || seen != 3900 {
		t.Errorf("visited %d keys: %v", seen, err)
	}
	if err := s.GetSorted(keys, nil); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
