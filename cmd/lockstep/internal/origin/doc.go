// Package origin says whether the rows of an export or of another group mean the same in a target.
//
// Equal numbers of two sequences may be different rows, and equal values may be cents here and
// dollars there. So an export keeps its [Origin], and [Compare] holds it against the target's.
//
// The package reads schemas and their history, never rows.
package origin
