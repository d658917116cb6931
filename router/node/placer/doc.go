// Package placer stores placement policies and evaluates them with the cluster's status.
//
// Policies are rows of the catalog's table "policies" (policies.go). A policy is rejected if it
// would leave a task without candidates even with all nodes available. Each node compiles each
// policy once, and leaves out those of a newer version that it can't compile (compile.go).
//
// The catalog and the nodes' reports become a policy.Input (candidates.go). For assignments the
// leader's input counts, because the leader knows how far the others lag and its failure detector
// decides. So any node forwards a request for an explanation to the primary (explain.go). Policies
// also rank the nodes for new replicas (replicas.go).
//
// Nodes report in advance which versions of deployed tasks they can run. One that can run none of a
// task's versions is no candidate, and one that is not ready comes last (programs.go).
//
// Readers are not assigned through the log. Each node computes them periodically from the reports
// and the policies for the task "reader" (readers.go), for the groups that are being read
// (readercache.go). The router picks among them by the load it observes.
//
// Some nodes must not store a group's data (guarantee.go). Copies that are there anyway are reported
// (misplaced.go). A change of a policy or of a group's labels that ends such a ban needs consent (lifts.go),
// and is stored only if no other came between its check and its write (checked.go).
// A node's restart doesn't end a ban by changing or dropping a label (relabel.go).
// Labels are in the catalog, so schema changes, holds, erasures and failovers don't touch them. Only an admin of
// the cluster changes them, so no tenant escapes a policy. A restore writes its policies without these checks.
//
// The package never assigns a task or moves a replica. Packages supervisor and admin do that.
package placer
