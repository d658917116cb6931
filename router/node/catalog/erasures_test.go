package catalog

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// The catalog's leader looks at the unfinished ones every few seconds, so they are known without a scan.
func TestTheCatalogKnowsItsUnfinishedErasures(t *testing.T) {
	counters := map[string]int64{
		ErasureCounter + "open": 1,
		ErasureCounter + "done": 2, erasedCounter + "done": 3,
		erasedCounter + "namesake": 4, // a later deletion has removed its beginning
	}
	var c Catalog
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		c.addErasure(name, counters[name])
	}
	if got := c.UnfinishedErasures(); !maps.Equal(got, map[string]Erasure{"open": {BeganMillis: 1}}) {
		t.Errorf("the unfinished erasures are %v", got)
	}
	if e, _ := c.ErasureOf("done"); e != (Erasure{BeganMillis: 2, DoneMillis: 3}) {
		t.Errorf("the finished erasure is %+v", e)
	}
	if e, hasBegun := c.ErasureOf("namesake"); hasBegun {
		t.Errorf("a group has inherited %+v", e)
	}
}

func TestARestoredClusterKeepsTheTracesOfDeletedGroups(t *testing.T) {
	mirror := Trace{Kind: "mirror", Name: "reports"}
	var restored Catalog
	for _, name := range TraceCounters("bank", []Trace{mirror}) {
		if slices.ContainsFunc(restoredCounters(), func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			restored.addTrace(name)
		}
	}
	if traces, isNoted := restored.TracesOf("bank"); !isNoted || !slices.Equal(traces, []Trace{mirror}) {
		t.Errorf("the traces are %v", traces)
	}
}
