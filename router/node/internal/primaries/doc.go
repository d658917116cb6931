// Package primaries spreads the primaries of all groups over the nodes.
//
// The catalog's leader describes the cluster from the heartbeats that it has anyway (service.go), and asks the pure
// function [Plan] for handovers. Nothing is stored, and only a group that moves gets a message. Its primary checks
// again with its own view, which knows the lag, and hands over as for an operator (answer.go).
//
// # Which primary moves
//
//  1. One that an operator has pinned only returns to its node.
//  2. If the policy reads counts of primaries or tasks, it decides. It sees the counts after all earlier handovers.
//  3. Any other may go to a node that its policy finds equally good. Of all ways to make the nodes as even as
//     possible, Plan takes one with the fewest handovers (even.go).
//
// Each handover of the third kind belongs to a plan that lowers the sum of the squared counts, so spreading ends.
// It waits until no node has come or gone for a while. It doesn't soon repeat a handover that didn't last (pace.go).
//
// # Other features
//
// Spreading begins with format 10, because older nodes pin nothing and decide on counts alone. It rests while a
// restored cluster is paused, the site is fenced or a policy doesn't compile. A group that is held or changes its
// schema stays. A handover moves no data, so tenants, holds and erasures don't notice it. A pin is a row of the
// catalog. It outlasts elections and restarts, but no fork or restore gets it. The catalog's own primary doesn't count.
package primaries
