package primaries

import (
	"maps"
	"math"
	"slices"
)

// choice has the nodes that could lead a group. home leads it now.
type choice struct {
	home   string
	others []string
}

// even returns a node for each choice. The counts become as even as the choices allow, with the fewest handovers.
// leads counts all primaries, also those without a choice.
//
// This is a flow of least cost. A primary goes from a full node to an empty one along the cheapest chain of
// groups, each of which moves one node on. Leaving home costs a handover, and returning saves it.
func even(leads map[string]int, choices []choice) []string {
	f := newFlow(leads, choices)
	for improved := true; improved; {
		improved = false
		for node := range f.names {
			for f.relieve(node) {
				improved = true
			}
		}
	}
	nodes := make([]string, len(choices))
	for g := range choices {
		nodes[g] = f.names[f.at[g]]
	}
	return nodes
}

// flow numbers its nodes and groups.
type flow struct {
	names   []string
	leads   []int   // by node
	allowed [][]int // by group; its home is first
	at      []int   // by group
	// offers lists the groups that could go from one node to another, by their cost plus 1. Some have left since.
	offers [][][3][]int
}

func newFlow(leads map[string]int, choices []choice) *flow {
	all := maps.Clone(leads)
	for _, c := range choices {
		for _, node := range c.others {
			all[node] = leads[node]
		}
	}
	f := &flow{names: slices.Sorted(maps.Keys(all)), allowed: make([][]int, len(choices)), at: make([]int, len(choices))}
	for _, name := range f.names {
		f.leads = append(f.leads, all[name])
		f.offers = append(f.offers, make([][3][]int, len(all)))
	}
	for g, c := range choices {
		for _, name := range append([]string{c.home}, c.others...) {
			node, _ := slices.BinarySearch(f.names, name)
			f.allowed[g] = append(f.allowed[g], node)
		}
		f.put(g, f.allowed[g][0])
	}
	return f
}

func (f *flow) put(g, node int) {
	f.at[g] = node
	home := f.allowed[g][0]
	for _, next := range f.allowed[g] {
		cost := 0
		switch {
		case next == node:
			continue
		case node == home:
			cost = 1
		case next == home:
			cost = -1
		}
		f.offers[node][next][cost+1] = append(f.offers[node][next][cost+1], g)
	}
}

// cheapest returns the group that goes from one node to another at the least cost.
func (f *flow) cheapest(from, to int) (g, cost int, exists bool) {
	lists := &f.offers[from][to]
	for i := range lists {
		for len(lists[i]) > 0 {
			last := len(lists[i]) - 1
			if g := lists[i][last]; f.at[g] == from {
				return g, i - 1, true
			}
			lists[i] = lists[i][:last]
		}
	}
	return 0, 0, false
}

// link is the last step of the cheapest chain to a node. cost is that of the whole chain.
type link struct{ from, group, cost int }

const unreachable = math.MaxInt

// chainsFrom is the algorithm of Bellman and Ford. No circle has a negative cost, because only cheapest chains were used.
func (f *flow) chainsFrom(source int) []link {
	links := slices.Repeat([]link{{cost: unreachable}}, len(f.names))
	links[source].cost = 0
	for queue := []int{source}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		for to := range links {
			if g, cost, exists := f.cheapest(from, to); exists && links[from].cost+cost < links[to].cost {
				links[to] = link{from: from, group: g, cost: links[from].cost + cost}
				queue = append(queue, to)
			}
		}
	}
	return links
}

// relieve takes one primary from a node, if that makes the counts more even, or as even with fewer handovers.
func (f *flow) relieve(source int) bool {
	links := f.chainsFrom(source)
	target := source
	for node, l := range links {
		gap := f.leads[source] - f.leads[node]
		helps := l.cost != unreachable && (gap >= 2 || gap == 1 && l.cost < 0)
		if helps && f.leads[node] < f.leads[target] {
			target = node
		}
	}
	f.leads[source]--
	f.leads[target]++
	for node := target; node != source; node = links[node].from {
		f.put(links[node].group, node)
	}
	return target != source
}
