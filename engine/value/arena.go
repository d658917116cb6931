package value

// Arena is reused memory for the first few objects and maps of a transaction. Further ones
// come from the heap, as do all those of a nil Arena. It is not safe for concurrent use.
type Arena struct {
	usedBodies, usedElems int

	bodies [24]Composite
	elems  [192]Value
}

// Reset reuses the memory. No value that the arena made may be used afterwards. Scalars
// and other values that were read from such a value stay valid.
func (a *Arena) Reset() {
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
	if a == nil || a.usedBodies == len(a.bodies) || n > len(a.elems)-a.usedElems {
		return withRoom(n)
	}
	c, end := &a.bodies[a.usedBodies], a.usedElems+n
	c.elems = a.elems[a.usedElems:end:end]
	a.usedBodies, a.usedElems = a.usedBodies+1, end
	return c
}
