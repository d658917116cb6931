package policy

import (
	"slices"
	"time"

	"lockstep/engine/lang"
)

const loophole = "the condition on names or labels guarantees nothing, because any node can pass by its load or state: " +
	"join them with &&, or write CONDITION ? true : OTHER if the data may be stored on any node"

// hasLoophole reports whether a require for copies seems to bind their place, but every node can meet it in some state.
func (p *Policy) hasLoophole(x *expression) bool {
	if !slices.Contains(p.require, x) || !matchesTask(p.Task, TaskCopy) || !p.takesCopy() {
		return false
	}
	return slices.ContainsFunc(terms(x.logic), func(term *lang.Logic) bool {
		isLiftedOpenly := p.holdsAnywhere(term, possible{}) // as with || true
		return testsPlace(term) && !isLiftedOpenly && p.holdsAnywhere(term, possible{holds: true, isFalse: true})
	})
}

// holdsAnywhere reports whether a condition can hold without help from names and labels. Its parts that read a state have the given results.
func (p *Policy) holdsAnywhere(l *lang.Logic, ofState possible) bool {
	return combine(l, func(part *lang.Logic) possible {
		switch {
		case readsState(&part.Outline):
			return ofState
		case len(part.Reads) == 0:
			return p.possibleValues(part, &Group{}, &Node{}, time.Time{})
		}
		return possible{}
	}).holds
}

// testsPlace reports whether a part of a condition asks only what a node is.
func testsPlace(l *lang.Logic) bool {
	return readsPlace(&l.Outline) && !readsState(&l.Outline) || slices.ContainsFunc(l.Parts, testsPlace)
}
