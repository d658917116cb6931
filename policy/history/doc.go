// Package history records the state of nodes and the assignments of tasks over time, and replays
// recordings with other policies.
//
// # How data flows
//
//	current state -> Recorder -> lines -> file -> Read -> Recording -> Backtest -> Report
//
// A policy's decision is a function of the state (package policy). So a backtest can go through the
// recorded states with other policies and compare their assignments with the recorded ones.
//
// A [Recorder] writes only changes: changes of status, role or labels at once, measurements at most
// every Pace. An idle cluster records almost nothing.
//
// # The format
//
// A recording is text with one JSON object per line, in order of time. Every line has at (RFC 3339,
// UTC) and group. There are three kinds:
//
//	{"at":…,"group":"orders","begin":true,"labels":{…}}       the state before is not known
//	{"at":…,"group":"orders","nodes":{"n1":{…},"n3":null}}    nodes that changed, each complete; null: removed
//	{"at":…,"group":"orders","task":"primary","holder":"n2","epoch":7,"cause":"recovery","why":"…"}
//
// A node has the fields that expressions can read, and partition. slot is 1 for a task's second
// holder and so on. An empty holder means a vacant slot; if epoch is missing too, the task was
// deleted. The labels of a task are in its assignments. An incomplete last line is ignored, because
// the writer may have been killed.
//
// # Limits
//
// A backtest can't know how tasks change the load: a node has its recorded load, even if the
// backtest gives it another task. Periods without records, for example because a node was down, are
// not evaluated.
package history
