package partition

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/txlog/testkit/wait"
)

const watchedSchema = `tables:
  t: {key: [id], columns: {id: {type: int}, v: {type: int}, w: {type: int, default: "0"}, until: {type: timestamp, optional: true}},
      indexes: {by_v: {columns: [v]}}, expires: until}
  marks: {key: [id], columns: {id: {type: int}}}`

func newWatchedTimeline(t *testing.T) *timeline {
	l := newTimeline(t, engine.NewestFormat)
	l.setSchema(watchedSchema)
	for id := 10; id <= 50; id += 10 {
		l.transact(put(id, id, 0))
	}
	return l
}

func put(id, v, w int) string {
	return fmt.Sprintf(`{"steps": [{"upsert": {"table": "t", "row": {"id": %d, "v": %d, "w": %d}}}]}`, id, v, w)
}

func remove(id int) string {
	return fmt.Sprintf(`{"steps": [{"delete": {"table": "t", "key": [%d], "optional": true}}]}`, id)
}

func scan(options string) string {
	return `{"steps": [{"scan": {"table": "t", "as": "found", ` + options + `}}], "return": "found"}`
}

// watch runs a query, calls between, and only then arms the watch.
func (l *timeline) watch(query string, between func()) (w *Watch, result string) {
	w = l.Watch()
	v := l.view()
	defer v.Close()
	var reads engine.Reads
	v.Record(&reads)
	p, params, refusal := program.ParseQuery([]byte(query), v.Compiled())
	if refusal != nil {
		l.t.Fatal(query, refusal)
	}
	a, err := v.Run(p, params, engine.QueryOptions{})
	l.check(err)
	between()
	w.Arm(&reads)
	return w, fmt.Sprintf("%s %v", value.AppendJSON(nil, a.Result), a.Truncated)
}

// dispatched waits until the dispatcher has passed all changes so far.
func (l *timeline) dispatched() {
	w, _ := l.watch(`{"steps": [{"scan": {"table": "marks", "as": "all"}}]}`, func() {})
	defer w.Close()
	l.transact(`{"steps": [{"upsert": {"table": "marks", "row": {"id": 1}}}]}`)
	wait.For(l.t, "the dispatcher", w.touched)
}

func TestAWriteWakesOnlyTheWatchesThatReadIt(t *testing.T) {
	const get = `{"steps": [{"get": {"table": "t", "key": [25], "optional": true, "as": "r"}}], "return": "r"}`
	for name, c := range map[string]struct {
		query, write string
		wakes        bool
	}{
		"a missing row comes":      {get, put(25, 0, 0), true},
		"its neighbour comes":      {get, put(26, 0, 0), false},
		"within a range":           {scan(`"from": [15], "to": [35]`), remove(20), true},
		"beyond a range":           {scan(`"from": [15], "to": [35]`), remove(40), false},
		"before a limit":           {scan(`"limit": 2`), put(5, 0, 0), true},
		"beyond a limit":           {scan(`"limit": 2`), put(45, 0, 0), false},
		"before a limit, backward": {scan(`"limit": 2, "order": "desc"`), put(60, 0, 0), true},
		"beyond a limit, backward": {scan(`"limit": 2, "order": "desc"`), put(15, 0, 0), false},
		"a row enters an index":    {scan(`"index": "by_v", "prefix": [20]`), put(50, 20, 0), true},
		"a row behind an index":    {scan(`"index": "by_v", "prefix": [20]`), put(20, 20, 1), true},
		"beside an index":          {scan(`"index": "by_v", "prefix": [20]`), put(30, 21, 1), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newWatchedTimeline(t)
			early, _ := l.watch(c.query, func() {})
			defer early.Close()
			// For this one, the dispatcher passes the write between reading and waiting.
			late, _ := l.watch(c.query, func() { l.transact(c.write); l.dispatched() })
			defer late.Close()
			if len(early.touched) > 0 != c.wakes || len(late.touched) > 0 != c.wakes || early.Stale() {
				t.Errorf("woken: %d and %d times, stale: %v", len(early.touched), len(late.touched), early.Stale())
			}
		})
	}
}

// After a few rows, a cursor of SQL opens an iterator over the whole table, and may never move it.
func TestACursorDependsOnlyOnTheRowsThatItFinds(t *testing.T) {
	l := newWatchedTimeline(t)
	w, v := l.Watch(), l.view()
	defer w.Close()
	defer v.Close()
	var reads engine.Reads
	v.Record(&reads)
	c := v.Cursor(v.Compiled().Table("t"), nil, nil, func() error { return nil })
	for id := int64(10); id <= 50; id += 10 {
		l.check(c.Start(&engine.Range{Equal: []value.Value{value.OfInt(id)}}, false))
	}
	l.check(c.Close())
	w.Arm(&reads)
	l.transact(put(60, 0, 0))
	if l.dispatched(); len(w.touched) > 0 {
		t.Error("another row wakes it")
	}
}

func TestAQueryThatOutlastsTheKeptCommitsRunsAgain(t *testing.T) {
	l := newWatchedTimeline(t)
	w, _ := l.watch(scan(`"limit": 1`), func() {
		for i := range keptCommits + 1 {
			l.transact(put(60, i, 0))
			l.check(l.Settle())
		}
		l.dispatched()
	})
	defer w.Close()
	if len(w.touched) == 0 {
		t.Error("it waits, although nobody knows what the first commits wrote")
	}
}

// The table is large enough that some queries have too many ranges to keep.
func TestNoChangedResultIsMissed(t *testing.T) {
	t.Parallel()
	l, rng := newWatchedTimeline(t), rand.New(rand.NewPCG(1, 2))
	const rows = 1200
	for id := range rows {
		l.transact(put(id, id%3, 0))
	}
	for range 10 {
		queries, watches, results := []string{}, []*Watch{}, []string{}
		for range 20 {
			options := []string{fmt.Sprintf(`"from": [%d]`, rng.IntN(rows)), fmt.Sprintf(`"index": "by_v", "prefix": [%d]`, rng.IntN(3))}[rng.IntN(2)]
			query := scan(fmt.Sprintf(`%s, "order": %q, "limit": %d`, options, []string{"asc", "desc"}[rng.IntN(2)], 1+rng.IntN(400)))
			w, result := l.watch(query, func() {})
			queries, watches, results = append(queries, query), append(watches, w), append(results, result)
		}
		id := rng.IntN(rows)
		l.transact([]string{remove(id), put(id, id%3, 1), put(id, rng.IntN(3), 2)}[rng.IntN(3)])
		l.dispatched()
		for i, w := range watches {
			again, result := l.watch(queries[i], func() {})
			if result != results[i] && len(w.touched) == 0 {
				t.Errorf("%s has missed the write of row %d", queries[i], id)
			}
			again.Close()
			w.Close()
		}
	}
	if len(l.watches.byStem) > 0 {
		t.Errorf("%d stems are left", len(l.watches.byStem))
	}
}

func TestAWatchBecomesStaleWithoutAWrite(t *testing.T) {
	t.Parallel()
	l := newWatchedTimeline(t)
	l.transact(`{"steps": [{"update": {"table": "t", "key": [20], "set": {"until": "tx.now + duration('2s')"}}}]}`)
	watch := func(query string) *Watch {
		w, _ := l.watch(query, func() {})
		t.Cleanup(w.Close)
		return w
	}
	expiring, lasting := watch(scan(`"to": [25]`)), watch(scan(`"from": [25]`))
	if !watch(`{"steps": [], "return": "tx.now"}`).Stale() || !watch(`{"steps": [], "return": "tx.revision"}`).Stale() {
		t.Error("a query of tx isn't stale")
	}
	if l.tick(); expiring.Stale() {
		t.Error("it is stale before its row has expired")
	}
	if l.tick(); !expiring.Stale() || lasting.Stale() {
		t.Errorf("after the expiry, the watch of that row is stale: %v, and the other: %v", expiring.Stale(), lasting.Stale())
	}
	if l.setSchema(watchedSchema + "\n  more: {key: [id], columns: {id: {type: int}}}"); !lasting.Stale() {
		t.Error("it isn't stale after a change of the schema")
	}
	// A snapshot from another replica ends with this.
	lasting = watch(scan(`"from": [25]`))
	l.working.Lock()
	l.check(l.loadMachine())
	l.working.Unlock()
	if !lasting.Stale() {
		t.Error("it isn't stale after the state was replaced")
	}
}
