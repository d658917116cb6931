// Package measure reports how busy a node's machine is: the share of its processors in use, and the
// shares of memory and disk that are free.
//
// A [Meter] reads the operating system at most once a second. If a value can't be read, the old one
// stays. The initial values are those of an idle machine, so that a missing value never makes a
// policy move anything.
//
// A disk fills in three stages. Below its reserve it is low: groups stop writing if too many of their disks are,
// and it takes no new copy. Below a quarter of that it is full: only the catalog and unavoidable flushes still use it. When
// nothing is left, the node frees half of a spare file, and the other half at its next start (guard.go). If that is
// used up too, writes to logs and copies wait for space.
//
// Shares refer to the whole machine, not to the limits of a container, because policies compare the
// nodes of a cluster. Only [DefaultMemory] follows those limits.
package measure
