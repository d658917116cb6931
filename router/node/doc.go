// Package node creates the parts of one node and connects them. Every node starts through Start.
//
// Read node.go for the start and the stop, parts.go for what each part uses, subjects.go for the
// services, and serve.go for what clients and other nodes can call.
//
// # The parts
//
// Each part is a package that owns its state and declares the interfaces that it needs. A part
// uses only the parts below it. The exceptions are all in hooks.go. State that must end with a
// replica is stored on it, visible only to its owner (replica.Local).
//
//	shipping     runs the backup of the whole cluster on one node (in internal)
//	selfcheck    finds out whether the data folder is the node's own, and names the remedy (in internal)
//	repair       keeps transactions across groups whole when a group is recovered or deleted
//	site         keeps a standby site, and fences the one that lost
//	salvage      shows, forks and discards the data that was set aside (in internal)
//	recovery     plans the recovery of a group that lost its majority
//	reconcile    opens, rebuilds and wipes replicas until this node matches the catalog
//	outvote      finds replicas whose group goes on without what they have committed (in internal)
//	workload     runs the tasks that this node holds, including push, mirrors and deployments
//	backup       makes backups, and groups from backups
//	join, certs  joins a cluster and admits nodes; reloads certificates
//	auth         tokens, roles and the audit log
//	admin        checks operators' changes and writes them to the catalog
//	supervisor   assigns tasks as the policies decide
//	placer       stores and evaluates placement policies
//	verify       compares the replicas of a group
//	membership   adds, promotes and removes the members of a group
//	leadership   records and moves primaries
//	timers       runs schedules and delayed calls, and removes expired rows
//	topics, due  watches topics; proposes work when it is due
//	export       recordings and change feeds
//	across       runs transactions across groups, and lists those in doubt
//	remote       sends requests and reads to other nodes
//	monitor      heartbeats, the status derived from them, and its diagnosis
//	replica      this node's replicas: state, log and orderer
//	catalog      what should exist: nodes, groups, replicas, tasks, policies, callers
//
// They share config, datadir (the data folder), process (identity and lifetime), service and timing.
// Pure decisions are in plan, placement, rollout, lastcopy and internal/former, which says when a stopped copy
// is deleted. clusterbackup writes and reads the files of a cluster's backup. internal/subject describes a
// service, and internal/upgrade refuses what the cluster's format lacks. clock, heartbeat, measure, chronicle,
// series and traces are small libraries.
//
// nodetest helps to test a part alone. The other packages for tests are in internal: simkit runs whole nodes in
// simulated time, simulation checks a cluster's life, accidents checks backups, worlds checks tenants,
// and planted gives such tests bugs to find.
//
// A group's Raft log is a shard, and the leader of that log is the group's primary. A witness is
// a member that votes but has no data. The system group stores the catalog.
//
// # Names that look alike
//
//	placer     asks the policies which nodes should have a task, the primary or a read
//	placement  compares their choice with the current assignments, and lists what must change
//	plan       is about replicas, not tasks: where a new one goes, and whether a change is safe
//
//	timers     the users' schedules, delayed calls and expiring rows
//	due        the loop in which a primary waits for work, for timers, topics and files alike
//	timing     the timeouts that several parts share
//
//	reconcile  makes this node match the catalog, all the time
//	recovery   revives a group without a majority, when an operator asks
//	repair     then completes that group's transactions across groups
//
// # A service is one row
//
// A service, such as mirrors or timers, is a subject.Subject in the list of subjects.go. Its row has its
// routes, questions, background work, reports, troubles and metrics. Fences are explicit calls
// instead. Package service is something else: it names the kinds of connections between nodes.
//
// # How a change flows
//
// An operator's request becomes one transaction on the catalog. Each node then compares the
// catalog with what it runs, and each primary compares it with the members of its group. Both take
// the steps that are missing. Every step can be repeated, so a crash only delays the change.
//
// # What it never does
//
// It never decides the outcome of a transaction, and it has no logic that belongs to one part.
package node
