// Package heartbeat tells the nodes of a cluster which of them are available. It sends this node's
// heartbeats, receives those of others, and derives each node's state from them (patent, paragraph
// 40).
//
// # How data flows
//
//	Report, Watch.Beat ─► frame ─► a connection to each peer ═► Serve ─► Watch.Heard of each group
//	                                                                └──► Heard, HeardClock
//	a tick ─► Watch.Tick ─► Changed
//
// A node sends one heartbeat to each other node for all groups. It sends them as often as the group
// with the shortest interval requires. Each group has its own supervision.Watch with its own
// settings, and there is one for all nodes. All of them receive every heartbeat.
//
// A heartbeat also carries a report about the sending node (Config.Report), which this package
// doesn't interpret. It is sent again only if it has changed, so that an idle group costs almost
// nothing.
//
// If a connection breaks, the next heartbeat dials again. The result of dialling also goes to the
// watches, because it distinguishes a process that has ended from an unreachable machine.
//
// # What it never does
//
// It doesn't know logs, the catalog or policies, decides nothing, and stores nothing on disk.
// Its memory depends only on the number of nodes.
package heartbeat
