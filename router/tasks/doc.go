// Package tasks defines application tasks and runs those that a node holds (patent, paragraphs 43
// and 44).
//
// A group's log names each task's holder and epoch. A node can be cut off, paused or slow, so two
// nodes may briefly run the same task. This package only keeps that time short. Writes are safe
// because transactions require the epoch (expect_task).
//
// # How data flows
//
//	log ─► Runner.Hold ─► Machine ─► effects ─► processes, webhooks, health checks
//	                         ▲                          │
//	                         └── exits, answers, time ──┘
//
// Machine is pure: it takes events and the time, and returns effects. Runner drives it from one
// goroutine and performs the effects.
//
// # Commands
//
// A small keeper process (Keep) starts each command in its own process group. It kills the group
// if the node orders it, dies, or fails to confirm a majority within the lease. So a command ends
// even if its node gets SIGSTOP. On Linux the kernel kills the command if the keeper dies. A
// process that leaves the group (setsid) is out of reach.
//
// The environment has the reason, epoch, labels and payload. A command is stopped with SIGTERM,
// then SIGKILL. It is restarted with exponential backoff. The node reports recent failures, so
// that policies can move the task.
//
// A task may add variables, secrets of the node and the token of a role (setup.go). Its checks get
// the same. Captured output is masked before anything can read it (mask.go). A proxy asks Serves
// whether a command is running and healthy here, and early probes make that true soon (health.go).
//
// # Deployed programs
//
// A deployed program runs in the folder that Config.Program gives. A new version replaces the
// running one only when that folder and its token are ready, under the same epoch. If it is on trial,
// the machine reports a verdict (trial.go), and a failure stops the version without moving the task.
// Only the rollout brings the former version back. A trial is in memory, so a new holder or epoch
// begins it again. So does the loss of the majority, within the same deadline.
//
// # Webhooks
//
// The node sends a POST when it gets the task and another when it loses it, in that order. It
// retries until the response is 2xx. If it has a secret, it signs the body as GitHub does.
//
// # What it never does
//
// It never chooses holders or reads a log. It never uses a shell or PATH, and it never runs
// anything that the node's owner did not list or allow (Allow).
package tasks
