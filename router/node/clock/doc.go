// Package clock computes the cluster's agreed time: the median of its nodes' clocks.
//
// # How it works
//
// The clock of a single node may be wrong by hours, but the median of three or more isn't.
// Heartbeats carry each node's time. For each node the package keeps how far its clock is ahead of
// this process's monotonic clock. The agreed time is the monotonic clock plus the median of these
// distances. If one clock jumps, only its own distance changes.
//
// A heartbeat that arrives late makes the sender's clock look slow, never fast. So the largest
// recent distance counts. A silent node still counts for an hour.
//
// A node that has just started knows only a few clocks. It uses the agreed time of a node that
// knows more, until it knows as many itself.
//
// With two clocks nobody can say which is right. The one behind counts: the agreed time can catch
// up later, but if it is ahead, times in the future have already been written.
//
// # What it never does
//
// It sends nothing, sets no clock, and stores nothing on disk.
package clock
