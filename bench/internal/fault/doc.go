// Package fault is the set of faults that the runs choose from: those of nodes and those of links.
// A run gives them names, picks the victims and the times, and judges the effect. The faults of
// syncs, clocks, memory and files are in package trial, beside the storm's checks of them.
//
// A fault never draws a random number, so a run's seed alone determines its plan.
package fault
