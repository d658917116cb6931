// Package target decides which node gets a copy of a group's data.
//
// [Choose] is a pure function of a [Question], and the only way to a new copy. Package plan asks it for new groups, forks,
// restores, drains, standbys and the nodes that an operator names. Package heal asks it for automatic moves and removals.
//
// # The rules
//
//  1. The node answers, is in service, and is in the copy's site.
//  2. Its disk has room for the copy. Nothing overrules that.
//  3. It meets the require of the group's policy for the task copy. Only [Question.Overrule] lifts that.
//  4. It suits the zones of the group's votes, as far as [Question.Zones] asks. A named node always does.
//  5. Among such nodes, the policy's score decides, then the emptiest zone, then the emptiest node.
//
// # Overruled copies
//
// The catalog remembers the [Verdict] that an operator has overruled for a copy. Healing and balancing leave that copy alone,
// and the status still reports it. Package mover forgets the verdict when it changes, or when the copy leaves.
// Nothing inherits it: not the copy's replacement, a fork, or a restored cluster.
//
// # What doesn't ask
//
// A recovery, a failover and a promotion use a copy that exists, so no policy can block a rescue. A witness has no data,
// and never becomes a copy. Tenants, schemas, holds and erasures don't depend on where a copy is.
package target
