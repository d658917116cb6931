// Package placement has the commands policy and task, which decide and show the nodes that tasks
// run on.
//
// task deploy, rollback and apply build a definition here. The client stores it and follows the rollout.
//
// Most commands send a request to the cluster. policy check, test, backtest --history and explain
// --status need none: they run package policy on files.
//
// They never choose a holder for a real task. The primary of its group does that.
package placement
