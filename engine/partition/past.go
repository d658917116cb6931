package partition

import (
	"slices"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// Rewind turns a new view into one of an earlier revision. Reads call poll during long work,
// and end with its error. Errors are ErrPastBusy and those of engine.View.At.
func (v *View) Rewind(revision uint64, poll func() error) error {
	past := &pastView{of: v.of, layers: v.shared.layers, present: v.View, poll: poll, ready: map[uint32]keyspace.Reader{}}
	then, err := v.At(revision, past, v.env)
	if err != nil {
		return err
	}
	if revision < v.Position().Revision {
		if past.layer, err = past.layers.acquire(revision, then.Compiled()); err != nil {
			return err
		}
	}
	v.View, v.layer = then, past.layer
	return nil
}

// pastView implements engine.Past for one view.
type pastView struct {
	of      *Partition
	present *engine.View
	layers  *layers
	layer   *layer
	poll    func() error
	ready   map[uint32]keyspace.Reader // results of Replaced, by table
}

func (p *pastView) Poll() error { return p.poll() }

func (p *pastView) Schema(version uint64) *program.Compiled { return p.layers.schema(version) }

func (p *pastView) Replaced(t *schema.Table) (keyspace.Reader, error) {
	for {
		if r, ok := p.ready[t.ID]; ok {
			return r, nil
		}
		if err := p.poll(); err != nil {
			return nil, err
		}
		if err := p.collect(t); err != nil {
			return nil, p.layers.explain(err)
		}
	}
}

// collect adds the next piece of the feed to the layer. Readers take turns, and the work of
// one that gives up is not lost.
func (p *pastView) collect(t *schema.Table) error {
	l := p.layer
	l.collecting.Lock()
	defer l.collecting.Unlock()
	table := l.tables[t.ID]
	if table.reached >= p.present.Position().Revision {
		p.ready[t.ID] = table.reader
		return nil
	}
	var pairs [][2][]byte
	size := 0
	reached, err := p.present.CollectReplaced(t, l.revision, max(l.revision, table.reached), func(key, value []byte) {
		pair := slices.Concat(l.prefix, key, value)
		split := len(pair) - len(value)
		pairs, size = append(pairs, [2][]byte{pair[:split], pair[split:]}), size+len(pair)
	})
	if err != nil {
		return err
	}
	if size > 0 {
		temp, err := p.layers.reserve(l, int64(size), p.of.store)
		if err != nil {
			return err
		}
		b := temp.NewBatch()
		defer b.Close()
		for _, pair := range pairs {
			b.Set(pair[0], pair[1])
		}
		if err := b.Commit(); err != nil {
			return err
		}
		table.reader = layerReader{p.layers, temp, l.prefix}
	}
	table.reached = reached
	l.tables[t.ID] = table
	return nil
}

// layerReader reads the keys of one layer.
type layerReader struct {
	layers *layers
	temp   *store.Temporary
	prefix []byte
}

func (r layerReader) Get(key, dst []byte) ([]byte, bool, error) {
	value, ok, err := r.temp.Get(slices.Concat(r.prefix, key), dst)
	return value, ok, r.layers.explain(err)
}

func (r layerReader) NewIter(lower, upper []byte) keyspace.Iterator {
	return &layerIter{r.temp.NewIter(slices.Concat(r.prefix, lower), slices.Concat(r.prefix, upper)), r.layers, r.prefix}
}

type layerIter struct {
	*store.Iter
	layers *layers
	prefix []byte
}

func (i *layerIter) Err() error             { return i.layers.explain(i.Iter.Err()) }
func (i *layerIter) Key() []byte            { return i.Iter.Key()[len(i.prefix):] }
func (i *layerIter) SeekGE(key []byte) bool { return i.Iter.SeekGE(slices.Concat(i.prefix, key)) }
func (i *layerIter) SeekLT(key []byte) bool { return i.Iter.SeekLT(slices.Concat(i.prefix, key)) }
