// Package series knows the groups that share one database, such as shop-00 to shop-15, and the patterns that name them.
//
// Nodes take them for ordinary groups. lockstep apply gives each one two labels, which it never changes: the series'
// name and its count. So a command can tell an unfinished series from a smaller one, and notices a missing group.
//
// # How it meets other features
//
//	tenants          a pattern covers only what the caller may see, so it is refused if that is a part of a series
//	schema changes   each group changes alone; the commands check all first, and name those that lag
//	holds, pauses    they belong to one group; a command waits there as it would without a pattern
//	fork, restore    a group under another name is no member, whatever its labels say
//	failover, moves  a key never changes its group, so each group's guarantees are all that is needed
package series
