package turns

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestCallersGoInOrderAndLeaveNothingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var qs Queues
		var order []int
		var all sync.WaitGroup
		later := time.Now().Add(time.Hour)
		qs.Take(t.Context(), []string{"b"}, later)
		if qs.Take(t.Context(), []string{"b", "a"}, time.Now().Add(time.Second)) || qs.Wanted([]string{"a", "b"}) != "b" {
			t.Error("a caller that gives up has a turn")
		}
		for i, keys := range [][]string{{"b", "a"}, {"a", "b"}, {"a"}} {
			all.Go(func() {
				qs.Take(t.Context(), keys, later)
				order = append(order, i)
				qs.Leave(keys)
			})
			synctest.Wait()
		}
		qs.Leave([]string{"b"})
		if all.Wait(); !slices.Equal(order, []int{0, 1, 2}) || len(qs.byKey) > 0 {
			t.Errorf("the order is %v, and %d queues are left", order, len(qs.byKey))
		}
	})
}

func TestAConflictIsRecentOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recent
		r.Add("a")
		<-time.After(recentTime)
		r.Add("b")
		<-time.After(time.Millisecond)
		if r.IsEmpty() || r.Has([]string{"a"}) || !r.Has([]string{"c", "b"}) {
			t.Error("the later key is not the only recent one")
		}
		<-time.After(recentTime)
		if !r.IsEmpty() || r.Has([]string{"b"}) {
			t.Error("a key stays")
		}
	})
}
