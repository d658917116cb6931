package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockstep/router/client"
)

const (
	// batchBytes limits the rows that wait for one commit, apart from the last transaction.
	batchBytes = 8 << 20
	// rowOverhead is about what a waiting row takes besides its text.
	rowOverhead = 150
	// commitEvery is the least time between two commits while the mirror is current. A row that
	// changes often is written once in that time.
	commitEvery = 200 * time.Millisecond
	// touchEvery is how often an idle mirror stores the time. That also shows a lost connection.
	touchEvery = 5 * time.Second
)

// batch is the net effect of consecutive events.
type batch struct {
	// rows has the last state of each row by table and key.
	rows  map[string]map[string]write
	bytes int
	// revision and time are the position after the rows. next is an event with a layout that follows them.
	revision uint64
	time     time.Time
	current  bool
	next     *client.Event
	last     *client.Event // with rows
}

func (b *batch) add(e *client.Event) {
	if e.Layout != nil {
		b.next = e
		return
	}
	for _, c := range e.Changes {
		if b.rows[c.Table] == nil {
			b.rows[c.Table] = map[string]write{}
		}
		w, ok := b.rows[c.Table][string(c.Key)]
		if ok {
			b.bytes -= len(w.row) + len(c.Key) + rowOverhead
		} else {
			w = write{key: c.Key, isNew: c.Op == "insert"}
		}
		w.row, b.last = c.New, e
		b.rows[c.Table][string(c.Key)] = w
		b.bytes += len(c.New) + len(c.Key) + rowOverhead
	}
	if b.revision, b.current = e.Revision, e.Current; e.Time.After(b.time) {
		b.time = e.Time
	}
}

func (b *batch) isFull() bool { return b.next != nil || b.bytes >= batchBytes }

// collector fills the next batch while the last one is written.
type collector struct {
	mu      sync.Mutex
	changed *sync.Cond
	open    *batch // nil if nothing has arrived
	ended   bool
	err     error
}

func (c *collector) read(ctx context.Context, s *session, from uint64) {
	var err error
	last := from
	for e, failed := range s.source.Changes(ctx, s.cfg.Group, client.ChangesOptions{From: from, Once: s.cfg.Once, Layout: true}) {
		if err = failed; err != nil {
			break
		}
		c.mu.Lock()
		for c.open != nil && c.open.isFull() && !c.ended {
			c.changed.Wait()
		}
		if c.open == nil {
			c.open = &batch{rows: map[string]map[string]write{}, revision: last}
		}
		c.open.add(e)
		last = e.Revision
		c.mu.Unlock()
		c.changed.Broadcast()
	}
	c.end(err)
}

func (c *collector) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended, c.err = true, err
	c.changed.Broadcast()
}

// take waits for a batch. It returns nil at the end.
func (c *collector) take() (*batch, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.open == nil && !c.ended {
		c.changed.Wait()
	}
	b := c.open
	if c.open = nil; b == nil {
		return nil, c.err
	}
	c.changed.Broadcast()
	return b, nil
}

// follow applies the feed from the target's position on. It returns nil only with Config.Once.
func (s *session) follow(ctx context.Context) error {
	reading, stop := context.WithCancel(ctx)
	c := &collector{}
	c.changed = sync.NewCond(&c.mu)
	var reader sync.WaitGroup
	from := s.target.state.revision
	reader.Go(func() { c.read(reading, s, from) })
	defer func() {
		stop()
		c.end(nil)
		reader.Wait()
	}()
	for {
		b, err := c.take()
		if client.HasCode(err, "forbidden") {
			return errors.New(err.Error()) // the next session sees whether that concerns the mirror's tables
		} else if b == nil {
			return err
		}
		began, before := time.Now(), s.target.state.revision
		if err := s.write(ctx, b); err != nil {
			return err
		}
		if b.isFull() || s.target.state.revision == before || s.cfg.Once {
			continue
		}
		select {
		case <-time.After(commitEvery - time.Since(began)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *session) write(ctx context.Context, b *batch) error {
	next := s.target.state
	touch := b.time.Sub(next.time) >= touchEvery || s.cfg.Once && b.current
	if b.time.After(next.time) {
		next.time = b.time
	}
	if b.revision > next.revision || touch {
		next.revision = max(next.revision, b.revision)
		if next.evidence.Witness.To = next.revision; b.last != nil {
			next.evidence.Witness.add(b.last)
		}
		s.attempted = next.revision
		if err := s.apply(ctx, b, next); err != nil {
			return err
		}
	}
	if e := b.next; e != nil && e.Layout.History != next.history {
		return errors.New("the group was restored or recovered") // the next session decides what follows
	} else if e != nil {
		if err := s.meet(ctx, e); err != nil {
			return fmt.Errorf("at revision %d: %w", e.Revision, err)
		}
		return nil
	}
	s.committed = true
	s.enter(Following)
	s.reached(next, b.current && b.bytes == 0)
	return nil
}

// meet takes an event with a layout. Each connection to a node begins with one that has no id.
func (s *session) meet(ctx context.Context, e *client.Event) error {
	if s.attempted = e.Revision; e.ID == "" {
		if err := s.checkHistory(ctx, e.Revision, nil); err != nil {
			return err
		} else if s.target.state.evidence.Lost {
			return errLost
		}
	}
	return s.reshape(ctx, e, false)
}
