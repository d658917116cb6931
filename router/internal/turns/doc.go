// Package turns lets callers that compete for a key go one after the other, in the order of their arrival.
//
// A key has a queue only while somebody has or awaits its turn. Turns only save work: nothing may rely on them
// to be correct, because other nodes and procedures take none.
package turns
