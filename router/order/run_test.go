package order

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine/entry"
)

// start submits a request and returns a channel that receives its answer.
func start(o *Orderer, timeout time.Duration) chan Answer {
	done := make(chan Answer, 2)
	r := &Request{Deadline: time.Now().Add(timeout), Done: func(a Answer) { done <- a }}
	r.Item.Params = []byte{1}
	o.Submit(r)
	return done
}

// bubble runs a test in fake time with a group of three nodes.
func bubble(t *testing.T, change func(*Config), f func(t *testing.T, r *room)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRoom(t, 3, time.Millisecond, change)
		defer r.close(t)
		f(t, r)
	})
}

func want(t *testing.T, done chan Answer, err error, within time.Duration) {
	t.Helper()
	begin := time.Now()
	a := <-done
	if !errors.Is(a.Err, err) {
		t.Fatalf("answered %v, want %v", a.Err, err)
	}
	if took := time.Since(begin); took > within {
		t.Fatalf("answered after %s, want within %s", took, within)
	}
	synctest.Wait()
	select {
	case a := <-done:
		t.Fatalf("answered again: %+v", a)
	default:
	}
}

// If nothing is in flight, a request takes one round from any node, without a delay by a timer.
func TestIdleNoDelay(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		for range 3 {
			want(t, start(r.nodes[1].o, time.Second), nil, time.Millisecond)
			want(t, start(r.nodes[2].o, time.Second), nil, time.Millisecond)
			<-time.After(time.Hour)
		}
	})
}

// After a failover, unanswered requests are answered one round after the next primary is known.
func TestFailoverIsImmediate(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		r.nodes[1].lost.Store(true) // accepts requests, but its proposals disappear
		var waiting []chan Answer
		for range 100 {
			waiting = append(waiting, start(r.nodes[2].o, 10*time.Second), start(r.nodes[3].o, 10*time.Second))
		}
		<-time.After(100 * time.Millisecond)
		r.elect(3)
		for _, done := range waiting {
			want(t, done, nil, 3*time.Millisecond)
		}
	})
}

// In a planned handover, entries in flight are finished first and nothing is proposed after that.
// Requests that arrive meanwhile, at any node, are answered one round after the next primary is
// known. If the pause is ended instead, they are proposed at once.
func TestPauseHoldsWhatComes(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		before := start(r.nodes[1].o, time.Second)
		resume, err := r.nodes[1].o.Pause(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want(t, before, nil, 0)
		held := []chan Answer{start(r.nodes[1].o, time.Second), start(r.nodes[2].o, time.Second), start(r.nodes[3].o, time.Second)}
		<-time.After(50 * time.Millisecond)
		if s := r.nodes[1].o.Stats(); s.InFlight != 0 || s.Waiting != 3 {
			t.Fatalf("paused, the primary has %+v", s)
		}
		r.elect(3)
		for _, done := range held { // the way to the primary and a round, and another one if a round had just begun
			want(t, done, nil, 3*time.Millisecond)
		}
		resume()
		r.elect(1)
		if resume, err = r.nodes[1].o.Pause(t.Context()); err != nil {
			t.Fatal(err)
		}
		held = []chan Answer{start(r.nodes[1].o, time.Second), start(r.nodes[2].o, time.Second)}
		<-time.After(50 * time.Millisecond)
		resume()
		for _, done := range held {
			want(t, done, nil, 2*time.Millisecond)
		}
	})
}

// A request that joins another one gets its reply, as if it had been executed itself.
func TestOnlyTheSameRightsJoinARequestInFlight(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		o, done := r.nodes[1].o, make(chan Answer, 3)
		resume, err := o.Pause(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, token := range []string{"t/narrow/1", "t/narrow/2", "t"} {
			rq := &Request{Deadline: time.Now().Add(time.Second), Done: func(a Answer) { done <- a }}
			rq.Item.ID.Key, rq.Item.ID.Caller, rq.Item.Token, rq.Item.Params = "k", "shop", token, []byte{1}
			o.Submit(rq)
		}
		if s := o.Stats(); s.Joined != 1 || s.Waiting != 2 {
			t.Errorf("%+v", s)
		}
		resume()
		for range 3 {
			if a := <-done; a.Err != nil {
				t.Error(a.Err)
			}
		}
	})
}

// Pause returns when its context ends, and proposals continue.
func TestPauseGivesUp(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		r.nodes[1].lost.Store(true)
		stuck := start(r.nodes[1].o, 100*time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if _, err := r.nodes[1].o.Pause(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Pause: %v", err)
		}
		r.nodes[1].lost.Store(false)
		want(t, start(r.nodes[1].o, time.Second), nil, missed)
		want(t, stuck, ErrOutcomeUnknown, 200*time.Millisecond)
	})
}

// missed is how long a lost entry delays others.
const missed = missedMillis*time.Millisecond + 2*DefaultTick

// If the log silently loses an entry, others are delayed only for a moment. The lost entry is
// proposed again when a later one has landed.
func TestALostEntryIsMissed(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		r.nodes[1].lost.Store(true)
		gone := start(r.nodes[1].o, time.Minute)
		r.nodes[1].lost.Store(false)
		want(t, start(r.nodes[1].o, time.Minute), nil, missed)
		want(t, gone, nil, missed)
	})
}

// A connection that swallows everything is closed after Config.Silence, and its requests are sent
// over another one. The leader never changed.
func TestSilentConnection(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.mute = true
		r.elect(1)
		done := start(r.nodes[2].o, 10*time.Second)
		synctest.Wait()
		r.mu.Lock()
		r.mute = false
		r.mu.Unlock()
		want(t, done, nil, DefaultSilence+50*time.Millisecond)
		if r.dials != 2 {
			t.Fatalf("dialled %d times", r.dials)
		}
	})
}

// A slow log doesn't make a connection silent, because pings are answered.
func TestASlowPrimaryKeepsItsConnection(t *testing.T) {
	bubble(t, func(c *Config) { c.Stall = time.Minute }, func(t *testing.T, r *room) {
		r.round = 4 * time.Second
		r.elect(1)
		want(t, start(r.nodes[2].o, 10*time.Second), nil, 4*time.Second)
		if r.dials != 1 {
			t.Fatalf("dialled %d times", r.dials)
		}
	})
}

// Every request is answered by its deadline, whatever happens.
func TestDeadlines(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		want(t, start(r.nodes[2].o, 0), ErrDeadline, 0)
		want(t, start(r.nodes[2].o, 300*time.Millisecond), ErrNoPrimary, 300*time.Millisecond)
		r.nodes[1].lost.Store(true)
		r.elect(1)
		want(t, start(r.nodes[1].o, 40*time.Second), ErrOutcomeUnknown, 40*time.Second)
	})
}

// Many clients at all nodes get a reply while the primary moves every few rounds and connections
// break. Run it with -race.
func TestMovingPrimary(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		const clients, calls = 48, 40
		ended := make(chan error, clients)
		for i := range clients {
			o := r.nodes[uint64(i%3+1)].o
			go func() {
				c := newCaller()
				for range calls {
					if a := c.call(o); a.Err != nil {
						ended <- a.Err
						return
					}
				}
				ended <- nil
			}()
		}
		left := clients
		for moves := uint64(1); left > 0; {
			select {
			case err := <-ended:
				if err != nil {
					t.Error(err)
				}
				left--
			case <-time.After(7 * time.Millisecond):
				if moves < 30 {
					r.breakLinks()
				}
				moves++
				r.elect(moves%3 + 1)
			}
		}
	})
}

// Close finishes the requests under way and refuses new ones.
func TestClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRoom(t, 3, time.Millisecond, nil)
		defer r.close(t)
		r.elect(1)
		before := []chan Answer{start(r.nodes[2].o, time.Second), start(r.nodes[1].o, time.Second)}
		r.nodes[2].o.Drain()
		r.nodes[1].o.Drain()
		want(t, start(r.nodes[2].o, time.Second), ErrDraining, 0)
		// Requests of n2 may reach n1 after n1 began to drain. They wait for another primary.
		synctest.Wait()
		r.elect(3)
		for _, done := range before {
			want(t, done, nil, 20*time.Millisecond)
		}
		r.nodes[3].lost.Store(true)
		stuck := start(r.nodes[3].o, time.Minute)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := r.nodes[3].o.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("closed with %v", err)
		}
		want(t, stuck, ErrOutcomeUnknown, 0)
		want(t, start(r.nodes[3].o, time.Second), ErrDraining, 0)
	})
}

// In an idle group the clock stands still.
func TestClockRests(t *testing.T) {
	bubble(t, nil, func(t *testing.T, r *room) {
		r.elect(1)
		want(t, start(r.nodes[1].o, time.Second), nil, time.Millisecond)
		<-time.After(time.Second)
		synctest.Wait()
		o := r.nodes[1].o
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ticking {
			t.Fatal("the clock ticks although nothing is under way")
		}
	})
}

// A peer that asks for a group without a copy on this node gets the reason for the refusal.
func TestUnknownGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newPipe()
		ended := make(chan error, 1)
		go func() { ended <- NewSwitch().Serve(7, b) }()
		_ = a.WriteFrame(append([]byte{wireVersion}, "orders"...))
		_ = a.Flush()
		frame, err := a.ReadFrame()
		if err != nil || frame[0] != frameGoodbye || string(frame[1:]) != `group "orders" has no copy here` {
			t.Fatalf("read %q, %v", frame, err)
		}
		if <-ended == nil {
			t.Fatal("the connection ended without a reason")
		}
	})
}

// The numbers of this router's ids under way never differ by more than the window that the
// replicated state remembers.
func TestCountersKeepWithinWindow(t *testing.T) {
	var c counters
	for range counterSpan {
		if _, ok := c.take(); !ok {
			t.Fatal("refused within the span")
		}
	}
	for n := uint64(2); n <= counterSpan; n++ {
		c.release(n)
	}
	if n, ok := c.take(); ok {
		t.Fatalf("%d was given while 1 is under way", n)
	}
	if !c.busy(1) || c.busy(2) || c.busy(counterSpan+1) {
		t.Fatal("busy reports something else")
	}
	c.release(1)
	if n, ok := c.take(); !ok || n != counterSpan+1 {
		t.Fatalf("got %d, %t", n, ok)
	}
}

// An id in the router's own form that it never made is refused. Executing it would move the window
// past every id under way.
func TestForgedID(t *testing.T) {
	s := newSim(3, nil)
	s.elect(0)
	var got error
	r := &Request{Deadline: s.now.Add(time.Second), Done: func(a Answer) { got = a.Err }}
	r.Item.ID = entry.ID{Session: 0xA0, Counter: 1 << 40}
	s.nodes[0].o.Submit(r)
	if !errors.Is(got, ErrUnknownID) {
		t.Fatalf("answered %v", got)
	}
}

// Entries end at their limits of bytes and items.
func TestEntryBounds(t *testing.T) {
	s := newSim(1, func(c *Config) { c.Pipeline, c.BatchBytes = 1, 1000 })
	s.elect(0)
	answers := 0
	submit := func(bytes int) {
		r := &Request{Deadline: s.now.Add(time.Minute), SchemaVersion: 1, Done: func(Answer) { answers++ }}
		r.Item.Params = make([]byte, bytes)
		s.nodes[0].o.Submit(r)
	}
	submit(1) // proposed at once
	for range 4 {
		submit(300) // 428 bytes each with the overhead: two per entry
	}
	submit(5000) // gets an entry of its own, although it is larger than the limit
	for range 3 {
		submit(1)
	}
	var sizes []int
	for len(s.open) > 0 {
		e := s.open[0]
		s.open = s.open[1:]
		sizes = append(sizes, countItems(t, e.cmd))
		s.nodes[0].o.proposed(e.sequence, Committed)
		s.nodes[0].o.Applied(e.sequence, make([]reply, sizes[len(sizes)-1]))
	}
	if got, want := sizes, []int{1, 2, 2, 1, 3}; !equal(got, want) || answers != 9 {
		t.Fatalf("entries of %v, want %v; %d answers", got, want, answers)
	}
}

// The size of entries adapts to the time that earlier transactions took, because a copy that is
// behind in executing can't be elected.
func TestEntriesTakeNoLongerThanTheyMay(t *testing.T) {
	for _, limit := range []time.Duration{300 * time.Millisecond, 20 * time.Millisecond} {
		want := max(int(limit.Milliseconds()), leastEntry)
		if sizes := entriesOfSlowOnes(t, limit); len(sizes) < 12 || sizes[1] != firstEntry || !within(sizes[7:len(sizes)-1], want/2, want*5/4) {
			t.Errorf("at a millisecond each and %v, entries of %v", limit, sizes)
		}
	}
}

func within(all []int, least, most int) bool {
	return slices.Min(all) >= least && slices.Max(all) <= most
}

// entriesOfSlowOnes returns the sizes of entries whose transactions take a millisecond each.
func entriesOfSlowOnes(t *testing.T, limit time.Duration) (sizes []int) {
	var took time.Duration
	var s *sim
	s = newSim(1, func(c *Config) {
		c.Pipeline, c.BatchTime = 1, limit
		c.Began = func() time.Time { return s.now.Add(-took) }
	})
	s.elect(0)
	for range 10_000 {
		s.nodes[0].o.Submit(&Request{Deadline: s.now.Add(time.Minute), SchemaVersion: 1, Done: func(Answer) {}})
	}
	for len(s.open) > 0 {
		e := s.open[0]
		s.open = s.open[1:]
		n := countItems(t, e.cmd)
		sizes = append(sizes, n)
		took = time.Duration(n) * time.Millisecond
		s.nodes[0].o.proposed(e.sequence, Committed)
		s.nodes[0].o.Applied(e.sequence, make([]reply, n))
	}
	return sizes
}
