package timer

import (
	"strings"
	"testing"

	"lockstep/engine/program"
	"lockstep/engine/value"
)

// records is a Store that can't scan.
type records map[string][]byte

func (r records) Get(key []byte) ([]byte, error)                 { return r[string(key)], nil }
func (r records) Set(key, record []byte)                         { r[string(key)] = record }
func (records) Scan(_, _ []byte, _ func(_, _ []byte) bool) error { return nil }

func TestCallsOfAFullGroupCanShrinkButNotGrow(t *testing.T) {
	sized := func(id string, bytes int) *program.Call {
		return &program.Call{ID: id, Procedure: "p", Params: value.OfString(strings.Repeat("x", bytes)), DueMillis: 5}
	}
	for _, c := range []struct {
		name, id string
		call     *program.Call
		fits     bool
	}{
		{"a new call", "b", sized("b", 1), false},
		{"a larger call", "a", sized("a", 200), false},
		{"a call of the same size", "a", sized("a", 100), true},
		{"a smaller call", "a", sized("a", 50), true},
		{"no call", "a", nil, true},
		{"no change", "b", nil, true},
	} {
		store := records{}
		if err := Update(store, nil, 1, 1, func(w *Writer) error {
			w.Replace(nil, sized("a", 100))
			w.counters().Bytes += MaxBytes
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		err := Update(store, nil, 2, 2, func(w *Writer) error {
			w.Replace(w.Call(c.id), c.call)
			return w.CheckRoom()
		})
		if (err == nil) != c.fits {
			t.Errorf("%s gave %v", c.name, err)
		}
	}
}
