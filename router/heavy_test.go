package router

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/api"
)

// A caller that floods the gate doesn't starve others: they are second in line, however many
// queries wait.
func TestHeavyGateIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newHeavyGate(1)
		run := func(who string) *api.Problem {
			p := g.enter(t.Context(), who)
			if p == nil {
				<-time.After(time.Second) // on the fake clock
				g.leave(time.Second)
			}
			return p
		}
		for range maxHeavyWaiting + 1 {
			go run("bank flood")
		}
		synctest.Wait()
		if p := g.enter(t.Context(), "bank flood"); p == nil || p.Code != "overloaded" {
			t.Errorf("the full queue accepted another query: %v", p)
		}
		for _, who := range []string{"bank quiet", "shop flood"} {
			began := time.Now()
			if p := run(who); p != nil || time.Since(began) > 3*time.Second {
				t.Errorf("%s has its answer after %v: %v", who, time.Since(began), p)
			}
		}
		gone, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if p := g.enter(gone, "bank late"); p == nil || p.Code != "deadline_exceeded" {
			t.Errorf("a query that can't wait got %v", p)
		}
		<-time.After(2 * maxHeavyWaiting * time.Second)
		synctest.Wait()
		if g.free != 1 || g.count != 0 || len(g.waiting) != 0 {
			t.Errorf("at the end %d slots are free, and %d queries wait", g.free, g.count)
		}
	})
}
