package partition

import (
	"slices"
	"sync"
	"time"
)

// Limits of pins that no view uses. They keep overwritten data on disk.
const (
	pinIdleTime = time.Minute
	maxIdlePins = 32
)

// pins keeps snapshots between the tables of an export, which may outlast the change feed.
type pins struct {
	mu         sync.Mutex
	byRevision map[uint64]*pin
	idle       []*pin // oldest first
	generation uint64 // grows when the store's snapshots become invalid
}

// pin is a snapshot that can show a revision.
type pin struct {
	revision uint64
	shared   *sharedView
	users    int
	expiry   *time.Timer // nil unless it is idle
}

// PinnedView returns a view of a revision, or of the present if that is 0. The revision stays
// available to PinnedView while the view is open, and for a short time afterwards. See Rewind
// for poll and the errors.
func (p *Partition) PinnedView(revision uint64, poll func() error) (*View, error) {
	p.pins.mu.Lock()
	generation := p.pins.generation
	p.pins.mu.Unlock()
	v, err := p.View()
	if err != nil {
		return nil, err
	}
	if revision != 0 {
		p.pins.restore(v, revision)
		if err := v.Rewind(revision, poll); err != nil {
			v.Close()
			return nil, err
		}
	}
	p.pins.keep(v, generation, p.views.presentLayers())
	return v, nil
}

// restore moves a new view to the pinned snapshot of a revision, if there is one.
func (ps *pins) restore(v *View, revision uint64) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p := ps.byRevision[revision]; p != nil {
		p.shared.users.Add(1)
		v.shared.release()
		v.View, v.shared = p.shared.view.Clone(), p.shared
	}
}

// keep pins the view's revision.
func (ps *pins) keep(v *View, generation uint64, present *layers) {
	v.shared.notePinned()
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if generation != ps.generation || v.shared.layers.rewritten.Load() {
		return
	}
	if ps.byRevision == nil {
		ps.byRevision = map[uint64]*pin{}
	}
	revision := v.Position().Revision
	if v.pin = ps.byRevision[revision]; v.pin == nil {
		v.shared.users.Add(1)
		v.pin = &pin{revision: revision, shared: v.shared}
		ps.byRevision[revision] = v.pin
	}
	if v.shared.layers == present && v.pin.shared.layers != present {
		// An export that begins after a Rewrite's switch must not depend on the old contents.
		v.shared.users.Add(1)
		v.pin.shared.release()
		v.pin.shared = v.shared
	}
	v.pin.users++
	ps.stopExpiry(v.pin)
}

func (ps *pins) release(p *pin) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p.users--; p.users > 0 || ps.byRevision[p.revision] != p {
		return
	}
	var expiry *time.Timer
	expiry = time.AfterFunc(pinIdleTime, func() {
		ps.mu.Lock()
		defer ps.mu.Unlock()
		if p.expiry == expiry {
			ps.drop(p)
		}
	})
	p.expiry = expiry
	if ps.idle = append(ps.idle, p); len(ps.idle) > maxIdlePins {
		ps.drop(ps.idle[0])
	}
}

func (ps *pins) stopExpiry(p *pin) {
	if i := slices.Index(ps.idle, p); i >= 0 {
		p.expiry.Stop()
		p.expiry, ps.idle = nil, slices.Delete(ps.idle, i, i+1)
	}
}

func (ps *pins) drop(p *pin) {
	ps.stopExpiry(p)
	delete(ps.byRevision, p.revision)
	p.shared.release()
}

// dropRewritten drops the pins for which a Rewrite no longer waits.
func (ps *pins) dropRewritten() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.byRevision {
		if p.shared.layers.rewritten.Load() {
			ps.drop(p)
		}
	}
}

// dropAll is called when the store is closed or replaced.
func (ps *pins) dropAll() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.generation++
	for _, p := range ps.byRevision {
		ps.drop(p)
	}
}
