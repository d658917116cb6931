// Package peer is the network between the nodes of a cluster. Each node has one TCP listener for
// everything that nodes exchange.
//
// # How it works
//
// Each connection belongs to one service, which is identified by a byte. After a handshake it
// carries frames in both directions. The Raft log, forwarded transactions and short questions each
// use their own connections, so a slow one never delays another.
//
//	dialler                                  acceptor
//	  Hello: cluster, from, to, service  →
//	                                     ←   Welcome: accepted, or a refusal with its reason
//	  frame: length, checksum, payload  ↔    frame: length, checksum, payload
//
// There are three ways to use it:
//
//   - Handle and Dial are for streams of frames. The handler runs on its own goroutine and must
//     return when reading fails, because Close waits for it.
//   - HandleCall and Call are for questions with answers. All questions to one peer and service
//     share a cached connection. Answers arrive in any order.
//   - DialAddr and CallAddr take an address instead of a node's id. They are for joining a
//     cluster.
//
// # Nodes and addresses
//
// A node's id never changes, but its address may. The Network learns addresses from Learn, from the
// Hello of peers, from Suggest for nodes without a connection, and from Config.Resolve. When a node's address changes, connections to the old one
// are closed. A Hello for another cluster or another node is refused, and the dialler gets the
// reason (ErrWrongCluster, ErrWrongNode). A node without a cluster can only use services that are
// registered with AllowUnknownCluster. If a node doesn't answer at its latest address, but is still
// connected from another, that one counts again.
//
// # Security
//
// With Config.Certificates, all connections use TLS 1.3, and both sides must show a certificate
// that the cluster's authority signed for a node (package cert). Otherwise they are refused before
// any of our own bytes are decoded. If the cluster knows the name of the node with that id
// (Config.Name), the certificate must have the same name. Without Certificates anyone who reaches
// the port is trusted, so it must be reachable only from this machine or a private network.
//
// Handshakes run in parallel, each with a deadline, so silent connections delay nobody. Frames are
// limited and have checksums, and memory is allocated only as their bytes arrive. No input causes a
// panic. If the process runs out of file descriptors, the listener waits and continues.
//
// # What it never does
//
// It doesn't retry, doesn't queue frames for an unreachable peer, and guarantees no order between
// connections.
package peer
