package settings

import (
	"fmt"
	"math"
	"runtime/debug"
	"slices"

	"lockstep/router/node"
	"lockstep/router/node/measure"
)

const (
	// programBytes is the resident part of the program's file, which Go's limit doesn't count.
	programBytes = 52 << 20
	// maxMemTableBytes gives a single group write buffers of 64 MiB.
	maxMemTableBytes = 384 << 20
)

func setMemory(c *Config, text string) error {
	var bytes int
	if err := setBytes(&bytes, text); err != nil {
		return err
	}
	if bytes < measure.MinMemory {
		return fmt.Errorf("%q is too little: give at least %dMiB", text, measure.MinMemory>>20)
	}
	c.Node.Memory = int64(bytes)
	return nil
}

// caches returns the sizes for a node with so much memory. They stay below half of it, because the
// garbage collector lets the heap double. Near its limit it would run far more often.
func caches(memory int64) (blocks, memTables, rows int64) {
	base := node.Defaults()
	blocks, memTables, rows = base.CacheBytes, int64(base.MemTableBytes), int64(base.RowBytes)
	more := memory - measure.BaseMemory
	if more < 0 {
		const fixed = measure.MinMemory * 2 / 3 // what doesn't shrink with the caches
		part := func(bytes int64) int64 { return bytes * (memory - fixed) / (measure.BaseMemory - fixed) }
		return part(blocks), part(memTables), part(rows)
	}
	buffers := min(more/10, maxMemTableBytes-memTables)
	return blocks + more/4 - buffers, memTables + buffers, rows + more/6
}

// divideMemory derives the sizes that were not given from the node's memory. goLimit is the value of
// GOMEMLIMIT, or 0.
func (c *Config) divideMemory(goLimit int64) {
	n := &c.Node
	given := func(name string) bool { return c.given[name] != "" }
	if !given("memory") {
		n.Memory = measure.DefaultMemory(1)
	}
	asked := n.Memory
	if goLimit > 0 && goLimit < heapOf(n.Memory) { // caches above the limit would keep the collector running
		n.Memory = min(n.Memory, max(goLimit+programBytes, measure.BaseMemory))
	}
	blocks, memTables, rows := caches(n.Memory)
	if !given("cache-bytes") {
		n.CacheBytes = blocks
	}
	if !given("memtable-bytes") {
		n.MemTableBytes = int(memTables)
	}
	n.RowBytes = int(rows)
	stores := min(n.CacheBytes, math.MaxInt64/4) + min(int64(n.MemTableBytes), math.MaxInt64/4)
	n.Memory += max(stores-blocks-memTables, 0)
	if c.HeapLimit = heapOf(n.Memory); usesCgo() { // Pebble's memory is outside of Go's heap then
		c.HeapLimit -= stores
	}
	if goLimit > 0 {
		c.HeapLimit = goLimit
	}
	switch {
	case !given("memory"):
	case goLimit > 0:
		c.Overridden = append(c.Overridden, "GOMEMLIMIT overrides the limit of "+c.places["memory"])
	case n.Memory > asked:
		c.Overridden = append(c.Overridden, fmt.Sprintf("cache_bytes and memtable_bytes raise %s to %dMiB", c.places["memory"], n.Memory>>20))
	}
}

// heapOf returns Go's limit for a node. It is soft, so it leaves a margin.
func heapOf(memory int64) int64 { return memory - max(memory/10, programBytes) }

func usesCgo() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"})
}

// goLimit returns what the runtime has read from GOMEMLIMIT, or 0.
func goLimit(lookup func(string) (string, bool)) int64 {
	if text, _ := lookup("GOMEMLIMIT"); text == "" {
		return 0
	}
	return max(debug.SetMemoryLimit(-1), 1)
}
