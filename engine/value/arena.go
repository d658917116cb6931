package value

import "sync"

// Arena is reused memory for the objects and maps of a transaction. Very large or many ones
// come from the heap, as do all those of a nil Arena. It is not safe for concurrent use.
type Arena struct {
	first arenaBlock
	more  []*arenaBlock // from spareBlocks
}

type arenaBlock struct {
	usedBodies, usedElems int

	bodies [24]Composite
	elems  [192]Value
}

const maxArenaBlocks = 512 // under 4 MiB

// spareBlocks serves a series of large transactions, and leaves no memory with idle groups.
var spareBlocks = sync.Pool{New: func() any { return new(arenaBlock) }}

// Reset reuses the memory. No value that the arena made may be used afterwards. Scalars
// and other values that were read from such a value stay valid.
func (a *Arena) Reset() {
	for _, b := range a.more {
		b.reset()
		spareBlocks.Put(b)
	}
	a.more = nil
	a.first.reset()
}

func (a *arenaBlock) reset() {
	clear(a.bodies[:a.usedBodies])
	clear(a.elems[:a.usedElems])
	a.usedBodies, a.usedElems = 0, 0
}

// Object is OfObject with a copy of the fields.
func (a *Arena) Object(shape *Shape, fields []Value) Value {
	c := a.withRoom(len(fields))
	copy(c.elems, fields)
	c.shapeAs(shape)
	return ofComposite(Object, c)
}

// List is OfList with a copy of the elements.
func (a *Arena) List(elems []Value) Value {
	c := a.withRoom(len(elems))
	c.size = Size{Nodes: 1, Depth: 1}
	for i, v := range elems {
		c.elems[i] = v
		c.size.add(v)
	}
	return ofComposite(List, c)
}

// Map makes a map with the keys of another map and copies of the values, in the same
// order.
func (a *Arena) Map(keys Value, vals []Value) Value {
	c := a.withRoom(len(vals))
	c.keys, c.size = keys.Keys(), Size{Nodes: 1, Depth: 1}
	for i, v := range vals {
		c.elems[i] = v
		c.size.add(c.keys[i])
		c.size.add(v)
	}
	return ofComposite(Map, c)
}

func (a *Arena) withRoom(n int) *Composite {
	if a == nil || n > len(a.first.elems)/4 && !a.first.fits(n) {
		return withRoom(n)
	}
	b := &a.first
	if !b.fits(n) {
		if len(a.more) == 0 || !a.more[len(a.more)-1].fits(n) {
			if len(a.more) == maxArenaBlocks {
				return withRoom(n)
			}
			a.more = append(a.more, spareBlocks.Get().(*arenaBlock))
		}
		b = a.more[len(a.more)-1]
	}
	c, end := &b.bodies[b.usedBodies], b.usedElems+n
	c.elems = b.elems[b.usedElems:end:end]
	b.usedBodies, b.usedElems = b.usedBodies+1, end
	return c
}

func (a *arenaBlock) fits(n int) bool {
	return a.usedBodies < len(a.bodies) && n <= len(a.elems)-a.usedElems
}
