package catalog

import "strings"

// traceCounter begins the names traces/GROUP and traces/GROUP/KIND/NAME. The first says that a deletion has looked for traces.
// They exist from format 10 on.
const traceCounter = "traces/"

// Trace is a place outside of a deleted group that may still have its data, such as a mirror. Its erasure lists it.
type Trace struct {
	Kind, Name string
}

// TraceCounters names the counters that note a group's traces.
func TraceCounters(group string, traces []Trace) []string {
	names := []string{traceCounter + group}
	for _, t := range traces {
		names = append(names, traceCounter+group+"/"+t.Kind+"/"+t.Name)
	}
	return names
}

func (c *Catalog) addTrace(counter string) {
	rest, isOurs := strings.CutPrefix(counter, traceCounter)
	if !isOurs {
		return
	}
	if c.traces == nil {
		c.traces = map[string][]Trace{}
	}
	group, rest, hasTrace := strings.Cut(rest, "/")
	all := c.traces[group]
	if hasTrace {
		kind, name, _ := strings.Cut(rest, "/")
		all = append(all, Trace{Kind: kind, Name: name})
	}
	c.traces[group] = all
}

// TracesOf returns those of all deleted groups with a name. isNoted is false if none was deleted since format 10.
func (c *Catalog) TracesOf(group string) (traces []Trace, isNoted bool) {
	traces, isNoted = c.traces[group]
	return traces, isNoted
}
