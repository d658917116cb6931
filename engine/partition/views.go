package partition

import (
	"sync"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// views lets readers share one snapshot until the next commit, because opening a snapshot
// and reading its position costs more than reading a row.
type views struct {
	mu      sync.Mutex
	current *sharedView // nil: nobody has read since the last commit
	private bool        // the store's contents are being replaced, and each reader opens its own snapshot
	layers  *layers     // for the snapshots that are opened from now on
}

// sharedView is a snapshot that several views read.
type sharedView struct {
	view   *engine.View
	snap   *store.Snapshot
	rows   cachedRows
	layers *layers
	users  atomic.Int64 // number of views, plus one while it is the current one
	pinned atomic.Bool  // a pinned view has used it
}

// notePinned makes a Rewrite wait longer for the snapshot. The caller is one of its users.
func (m *sharedView) notePinned() {
	if !m.pinned.Swap(true) {
		m.layers.pinned.Add(1)
	}
}

func (m *sharedView) release() {
	if m.users.Add(-1) == 0 {
		_ = m.snap.Close()
		m.layers.snapshots.Add(-1)
		if m.pinned.Load() {
			m.layers.pinned.Add(-1)
		}
	}
}

// acquire returns the current snapshot for one more user and opens it if necessary. It
// includes everything that was committed before the call.
func (v *views) acquire(open func() (*sharedView, error)) (*sharedView, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if m := v.current; m != nil {
		m.users.Add(1)
		return m, nil
	}
	m, err := open()
	if err != nil {
		return nil, err
	}
	m.users.Store(1)
	m.layers = v.layers
	m.layers.snapshots.Add(1)
	if !v.private {
		m.users.Store(2)
		m.rows.current.Store(true)
		v.current = m
	}
	return m, nil
}

// invalidate ends the current snapshot after a commit. The new position is published only
// afterwards.
func (v *views) invalidate() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.end()
}

func (v *views) end() {
	if v.current != nil {
		v.current.rows.current.Store(false)
		v.current.release()
		v.current = nil
	}
}

// setPrivate makes readers open their own snapshots, or share them again.
func (v *views) setPrivate(apart bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.end()
	v.private = apart
}

func (v *views) presentLayers() *layers {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.layers
}

// renew gives later readers a new snapshot and empty layers. The caller must close the earlier layers.
func (v *views) renew() (earlier *layers) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.end()
	earlier, v.layers = v.layers, &layers{}
	return earlier
}

// View is a consistent view of the replica. It must be closed.
type View struct {
	*engine.View
	shared *sharedView
	env    *lang.Env
	of     *Partition
	layer  *layer // nil unless the view shows an earlier revision
	pin    *pin   // set by PinnedView
}

// View returns a view of all applied entries.
func (p *Partition) View() (*View, error) {
	switch {
	case p.diverged.Load():
		return nil, ErrDiverged
	case !p.open.Load():
		return nil, ErrClosed
	}
	if err := p.Settle(); err != nil {
		return nil, err
	}
	p.noteRead()
	m, err := p.views.acquire(p.openSharedView)
	if err != nil {
		return nil, err
	}
	return &View{View: m.view.Clone(), shared: m, env: p.cfg.Env, of: p}, nil
}

// openSharedView is called with views.mu held.
func (p *Partition) openSharedView() (*sharedView, error) {
	snap := p.store.Snapshot()
	m := &sharedView{snap: snap, rows: cachedRows{snapshotReader: snapshotReader{snap}, of: p}}
	v, err := engine.OpenView(viewReader{snapshotReader{snap}, &m.rows}, p.Compiled(), p.cfg.Env)
	if err != nil {
		return nil, closeSnapshot(snap, err)
	}
	if !p.views.private { // otherwise the index may belong to other contents
		v.UseIndex(p.published.Load().outcomes)
	}
	m.view, m.rows.revision = v, v.Position().Revision
	return m, nil
}

// Rehearse finds out what a schema document would do. It checks at most the given number
// of rows (0: all), until stop is closed.
func (v *View) Rehearse(doc *schema.Document, rows uint64, stop <-chan struct{}) engine.Rehearsal {
	env, err := v.env.At(max(v.Position().Language, lang.Version)) // an empty group has none yet
	if err != nil {
		return engine.Rehearsal{Err: err}
	}
	r := v.View.RehearseParsed(doc, env, rows, stop)
	schema.HintLanguage(r.Problems, env.Version())
	return r
}

// RehearseLanguage is like Rehearse for a switch of the schema to another language version.
func (v *View) RehearseLanguage(version uint32, stop <-chan struct{}) engine.Rehearsal {
	env, err := v.env.At(version)
	if err != nil {
		return engine.Rehearsal{Err: err}
	}
	return v.View.RehearseLanguage(env, stop)
}

// RehearseSwitch is like Rehearse for a document that comes with a switch to another language version.
func (v *View) RehearseSwitch(doc *schema.Document, version uint32, rows uint64, stop <-chan struct{}) engine.Rehearsal {
	env, err := v.env.At(version)
	if err != nil {
		return engine.Rehearsal{Err: err}
	}
	return v.RehearseIn(doc, env, rows, stop)
}

// Close releases the view. A second Close does nothing.
func (v *View) Close() {
	if v.pin != nil {
		v.of.pins.release(v.pin)
		v.pin = nil
	}
	if v.layer != nil {
		v.shared.layers.release(v.layer)
		v.layer = nil
	}
	if v.shared != nil {
		v.shared.release()
		v.shared = nil
	}
}
