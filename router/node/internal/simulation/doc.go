// Package simulation tests the life of a cluster in simulated time. It has only tests.
//
// A seed chooses a cluster and a series of episodes (episodes_test.go), such as the loss of a majority or of a site.
// Clients write all the time (clients_test.go), while nodes crash and links are cut (faults_test.go).
// In most lives, groups heal or balance by themselves (moves_test.go).
// In half of the lives, groups also erase what they have deleted (erasures_test.go).
// There, another group lives through each recovery or failover, and is then deleted (deleted_group_test.go).
// In a third of the lives, a policy keeps the groups off one machine of each site (residency_test.go).
// Disks fill, and a group reaches its quota (disks_test.go).
// An operator reads the status, and runs the real commands that it names (operator_test.go).
//
// After each episode, six promises must hold (history_test.go):
//
//  1. Every id has happened at most once, and in all of its groups or in none. See write.mayRepeat for the exception.
//  2. Nothing acknowledged is lost, unless a command or the status has announced it.
//  3. What was lost can be salvaged, unless a disk was lost too.
//  4. The cluster is healthy again, with all copies and no move left. Every life ends with a restore of its backup.
//  5. Every erasure ends. No node then has the deleted value, unless the status names its set-aside data.
//     Nor has it a value of a group that was deleted before the erasure began.
//  6. No file of a forbidden node has a group's secret. This is also checked after each command and each passing fault,
//     and when a node has staged a fork or a restore.
//
// A seed repeats the choices, but not the order in which goroutines run. So the log of a failed life is kept.
// Its lines that begin with ## tell the story, and the others are the nodes' own.
package simulation
