// Package programs keeps deployed programs ready on a node's disk (patent, paragraphs 39 and 49).
//
// # How data flows
//
//	group's file ─► SHA-256 ─► listing ─► new folder ─► inspection ─► Status
//	                           listing.go  unpack.go     platform.go   store.go
//
// The content is verified against the hash in the task's definition before anything parses it. A first
// pass over an archive lists what it leaves on disk, and refuses it before any file is written. The
// command line makes the same pass before an upload (Check). The second pass writes through os.Root.
//
// A fault of the program or of the machine makes the node unable to run it. Anything else, such as a
// missing file or a full disk, leaves it pending, and is tried again.
//
// # Restarts, forks and restores
//
// The folders are a cache. Each has a new name, which nobody learns until it is complete, and a node
// that starts removes them all. So nothing must be durable, and no crash, or change while the node was
// down, can leave a folder that is trusted. Only the catalog's definitions are fetched, so the files of
// a fork or a restored group stay unused until somebody defines a task.
//
// # What it never does
//
// It never runs a program, and never writes or links outside a program's folder. It never keeps
// owners, setuid bits or devices, and never removes a folder that a command still uses.
package programs
