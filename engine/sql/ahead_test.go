package sql

import (
	"errors"
	"slices"
	"testing"

	"lockstep/engine/store"
)

func TestReadingAheadGivesTheSameRows(t *testing.T) {
	g := numbers(t, 30_000)
	for _, text := range []string{
		"select id, name from numbers",
		"select id from numbers where n = 7",
		"select id from numbers where id between 100 and 9000 or id between 12000 and 29000 limit 20000",
		"select id from numbers order by id desc",
		"select a.id, count(*), max(b.name) from numbers a cross join numbers b on b.id > a.id * 5000 where a.id < 3 group by 1",
	} {
		asked, want := 0, g.lines(text, Options{})
		got := g.lines(text, Options{IsIdle: func() bool { asked++; return asked%3 > 0 }})
		if !slices.Equal(got, want) {
			t.Errorf("%s has %d rows instead of %d", text, len(got), len(want))
		}
		if asked == 0 && len(want) == 30 {
			t.Errorf("%s doesn't read ahead", text)
		}
	}
}

func TestReadingAheadHidesNoFailureOfTheStore(t *testing.T) {
	g := numbers(t, 30_000)
	_, _, err := g.query(&Request{Text: "select max(name || '') from numbers where n >= 0"}, Options{IsIdle: func() bool {
		must(0, g.store.Close())
		return true
	}})
	if !errors.Is(err, store.ErrClosed) {
		t.Error(err)
	}
}
