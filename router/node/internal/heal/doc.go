// Package heal decides which copies move by themselves, and why the others wait.
//
// [Next] is a pure function of a [Cluster]. A [Watch] adds how long things have been as they are. Package mover
// calls both on the catalog's leader, so one node sees all moves. Package target chooses the nodes.
// [Destination] applies the same rules to the copies of a node that is being removed.
//
// # Invariants
//
//  1. A move keeps the number and kind of copies. The old one leaves only after the new one has caught up.
//  2. The group has a majority and a primary. Nothing is recovered, and no node is removed.
//  3. A copy is lost once the catalog's leader and the group's primary have missed its node for heal_after.
//     Time without a majority doesn't count, and a new leader begins again.
//  4. If several nodes with copies are silent, and they exceed a third of their site, nothing begins there. The
//     network may be split. That time doesn't count either.
//  5. A group has one move at a time, and so has a target. So has a busy node, unless a copy is small or has waited too long.
//  6. A target has answered for a minute, meets require, and has twice the copy's size free above its reserve.
//  7. A group's votes span no fewer zones afterwards. If no other node is left, a require may cost a zone, and
//     under balance a lost copy too. The copy moves back when it can.
//  8. A move is cancelled if its target is lost, full or emptied, or makes no progress. That target then rests for an hour.
//     A move that an operator has asked for is never cancelled.
//  9. Nothing begins during a pause or a restore, on a fenced leader, or while a policy doesn't compile. A group
//     waits while its votes change sites. A drained node is neither source nor target.
//  10. A copy of a sound group moves once it has been misplaced for heal_after, as [policy.Set.Misplaced] defines that.
//     These moves end: no target is forbidden, and a crowded vote goes only to a zone with at least two votes fewer.
//  11. A copy that an operator has placed against its policy moves only if it is lost.
//
// # Why balancing ends
//
// One copy moves at a time, and only while the cluster is healthy. Nodes are compared without their load, and without
// the copy that moves. On equal scores, each move spreads a group over more zones, or evens out two nodes without
// harming the zones. Neither can go on for ever. Scores can: CEL may prefer A to B, and B to A once the copy is there.
// So a score doesn't take a copy back to a node that it has left within an hour, and nothing takes it back a second time.
// Such a policy is only slowed down: its copies move again each hour.
//
// # What it never does
//
// It reads no clock and changes nothing. Its texts never name another group, because callers see only their own.
package heal
