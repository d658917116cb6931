package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// readGrace is how long snapshots and iterators of the old contents go on working after a rewrite.
	// Ordinary reads end much sooner.
	readGrace = time.Minute
	// streamGrace replaces it while there are LongReaders. Repeating a backup, an export or a transfer costs much.
	streamGrace = time.Hour
	// gracePollInterval is how often a rewrite looks whether the readers have left.
	gracePollInterval = 20 * time.Millisecond
)

// Readers says who still needs the old contents of a Rewrite. A higher value makes it wait longer.
type Readers int

const (
	// NoReaders lets it go on at once.
	NoReaders Readers = iota
	// ShortReaders get a minute.
	ShortReaders
	// LongReaders get an hour. A StreamSnapshot is one.
	LongReaders
)

// RewriteOptions connects a Rewrite with its caller. All fields are optional. The functions are called
// by the goroutine of Rewrite. Close waits for them, so they must not block for long.
type RewriteOptions struct {
	// Stop cancels the rewrite when it is closed.
	Stop <-chan struct{}
	// Progress gets estimates in bytes on disk. They are equal only at a successful end.
	Progress func(doneBytes, allBytes int64)
	// Switched is called once the new contents are in use. The caller should give up the snapshots that it
	// keeps for later. The old contents stay open at least until it returns.
	Switched func()
	// InUse reports which readers still need what Release would close.
	InUse func() Readers
	// Release follows Switched when the readers have left, or their time is over. It must close the
	// temporary stores that may have deleted data.
	Release func()
}

// Rewrite replaces the contents by an equal copy, while commits and reads go on. When it returns nil, the
// store's directory durably has nothing that was deleted or overwritten before the call, except in open
// temporary stores. Commits wait only for one small flush and the move of the pointer.
//
// Open batches stay usable. Earlier snapshots and iterators work for another minute, or up to an hour while
// there are LongReaders, and Rewrite waits for them. After that, or if it is cancelled meanwhile, they
// fail with ErrRewritten.
//
// After an error, Err tells whether the store is still usable. It is not if moving the pointer has failed, or
// if the old contents have: a damaged block of those is fatal, as for any read. Errors are ErrBusy,
// ErrStopped, ErrClosed, ErrDiskFull, ErrIO and ErrCorrupt. The disk needs space for both contents, and for
// the commits in between.
func (s *Store) Rewrite(opt RewriteOptions) error {
	if isClosed(s.closing) {
		return ErrClosed
	}
	yield, ok := s.precedence.beginRewrite(&s.admin)
	if !ok {
		return fmt.Errorf("%w with a received snapshot or another rewrite: try again later", ErrBusy)
	}
	defer s.admin.Unlock()
	number := s.number + 1
	r := &rewrite{
		s: s, opt: opt, yield: yield, old: s.cur.Load(),
		rec: &recovery{s: s, name: contentsName(number), fail: newFailure(nil)},
	}
	if err := errors.Join(r.cancelled(), r.old.fail.err()); err != nil {
		return err
	}
	if err := s.removeUnused(); err != nil { // an earlier attempt may have left files under the same name
		return err
	}
	if err := r.replace(); err != nil {
		return err
	}
	s.number = number
	if err := r.retire(); err != nil {
		return err
	}
	r.report(r.allBytes)
	return nil
}

// precedence lets recoveries cancel a rewrite, because the log waits for them.
type precedence struct {
	mu         sync.Mutex
	recoveries int           // running or waiting
	yield      chan struct{} // of the last rewrite; nil once it is closed
}

func (p *precedence) beginRecovery() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recoveries++
	if p.yield != nil {
		close(p.yield)
		p.yield = nil
	}
}

func (p *precedence) endRecovery() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recoveries--
}

// beginRewrite locks admin if nobody else wants it. The channel is closed when a recovery does.
func (p *precedence) beginRewrite(admin *sync.Mutex) (yield <-chan struct{}, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.recoveries > 0 || !admin.TryLock() {
		return nil, false
	}
	p.yield = make(chan struct{})
	return p.yield, true
}

// rewrite is one call of Rewrite.
type rewrite struct {
	s     *Store
	opt   RewriteOptions
	yield <-chan struct{}

	old, fresh *contents
	rec        *recovery
	backlog    *backlog

	rested     time.Time // when the last pause ended
	addedBytes int64     // all that was added to the backlog by then

	doneBytes, allBytes int64
}

// cancelled returns the reason why the rewrite must end, if there is one.
func (r *rewrite) cancelled() error {
	switch {
	case isClosed(r.s.closing):
		return ErrClosed
	case isClosed(r.opt.Stop):
		return ErrStopped
	case isClosed(r.yield):
		return fmt.Errorf("%w with a received snapshot: try again later", ErrBusy)
	}
	return nil
}

// sleep waits unless the rewrite is cancelled.
func (r *rewrite) sleep(d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-r.s.closing:
	case <-r.opt.Stop:
	case <-r.yield:
	}
	return r.cancelled()
}

func (r *rewrite) report(doneBytes int64) {
	r.doneBytes = max(r.doneBytes, doneBytes) // compactions change the estimates
	if r.opt.Progress != nil {
		r.opt.Progress(r.doneBytes, r.allBytes)
	}
}

// replace builds the new contents and makes them current.
func (r *rewrite) replace() error {
	err := r.build()
	if err == nil {
		err = r.switchOver()
	}
	if err == nil {
		return nil
	}
	r.old.write.mu.Lock()
	r.old.write.backlog = nil
	r.old.write.mu.Unlock()
	r.rec.abandonTable()
	if r.fresh != nil {
		r.rec.discard(r.fresh)
	} else if r.old.fail.err() == nil { // otherwise the pointer may have moved
		r.rec.discard(nil)
	}
	return err
}

// switchOver makes commits wait, completes the new contents and moves the pointer. Nothing here may sleep.
func (r *rewrite) switchOver() error {
	w := &r.old.write
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := r.replay(func() error { return nil }); err != nil {
		return err
	}
	if err := r.obstacle(); err != nil {
		return err
	}
	fresh := r.fresh
	r.fresh = nil // swap closes it after an error
	fresh.recoveries = r.old.recoveries
	if err := r.s.swap(fresh, r.rec); err != nil {
		return err
	}
	w.backlog = nil
	r.old.retired.Store(true)
	r.old.fail.watch(nil) // its compactions may still fail, but nothing depends on them
	return nil
}

// retire waits for the readers of the old contents, and removes those. It does that even if the rewrite
// is cancelled, because nobody else would close them.
func (r *rewrite) retire() error {
	if r.opt.Switched != nil {
		r.opt.Switched()
	}
	cancelled := r.waitForReaders()
	if r.opt.Release != nil {
		r.opt.Release()
	}
	if err := r.old.close(ErrRewritten); err != nil {
		r.s.opt.Log.Warn("closing replaced contents", "dir", r.old.dir, "error", err.Error())
	}
	if err := r.s.Err(); err != nil {
		return err // nothing is written after a failure, and Open removes the rest
	}
	if err := r.s.remove(r.old.dir); err != nil { // apart from the rest, because it may take long
		return err
	}
	return errors.Join(cancelled, r.s.removeUnused())
}

// readers asks the caller first, because only it knows that a plain snapshot serves a long read. If that
// read ends in between, its snapshot must not pass for a short one that is overdue.
func (r *rewrite) readers() Readers {
	callers := NoReaders
	if r.opt.InUse != nil {
		callers = r.opt.InUse()
	}
	return max(callers, r.old.readers())
}

func (r *rewrite) waitForReaders() error {
	began := time.Now()
	logged := false
	for {
		readers := r.readers()
		if readers == NoReaders {
			return nil
		}
		waited := time.Since(began)
		switch {
		case waited < readGrace:
		case readers == ShortReaders || waited >= streamGrace:
			r.s.opt.Log.Warn("a rewrite ends reads that began before it", "dir", r.s.opt.Dir, "waited", waited)
			return nil
		case !logged:
			logged = true
			r.s.opt.Log.Info("a rewrite waits for a backup, export, transfer or comparison", "dir", r.s.opt.Dir, "at_most", streamGrace)
		}
		// A long wait needs no quick reaction.
		if err := r.sleep(max(gracePollInterval, waited/100)); err != nil {
			return err
		}
	}
}

// removeUnused durably removes all directories except the current contents and the open temporary stores.
func (s *Store) removeUnused() error {
	s.temporaries.mu.Lock()
	defer s.temporaries.mu.Unlock()
	names, err := s.opt.FS.List(s.opt.Dir)
	if err != nil {
		return diskError("list", s.opt.Dir, err)
	}
	for _, name := range names {
		used := name == contentsName(s.number) || slices.Contains(s.temporaries.names, name)
		if used || !strings.HasPrefix(name, layoutPrefix) {
			continue
		}
		if err := s.remove(s.path(name)); err != nil {
			return err
		}
	}
	if err := syncDir(s.opt.FS, s.opt.Dir); err != nil {
		return diskError("sync directory", s.opt.Dir, err)
	}
	return nil
}

func (s *Store) remove(dir string) error {
	if err := s.opt.FS.RemoveAll(dir); err != nil {
		return fmt.Errorf("the folder %s may still have deleted data: %w", dir, diskError("remove", dir, err))
	}
	return nil
}
