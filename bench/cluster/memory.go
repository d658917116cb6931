package cluster

import "lockstep/router/node/measure"

// NodeMemory returns the setting memory, in bytes, of each node in a cluster that bench starts. The
// nodes divide what a single one would take on this machine.
func NodeMemory(nodes int) int64 { return measure.DefaultMemory(nodes) }
