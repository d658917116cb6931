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
// A small keeper process (Keep) starts each command. It kills the command's processes if the node
// orders it, dies, or fails to confirm a majority within the lease. So a command ends even if its
// node gets SIGSTOP. On Linux the keeper is a subreaper, so no descendant can leave it, and a command
// has ended only when all have. If the keeper is killed, the node finds them by a variable, so it
// misses those that have replaced their environment. On other Unix systems, and without /proc, the keeper
// reaches and awaits only the process group. On Windows it kills the job when the first process ends.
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
// running one only when that folder and its token are ready. If it is on trial,
// the machine reports a verdict (trial.go), and a failure stops the version without moving the task.
// Only the rollout brings the former version back. A trial is in memory, so a new holder or epoch
// begins it again. So does the loss of the majority, within the same deadline.
//
// # Epochs
//
// A token is that of an epoch. When a version with a token has exited or used up its stop_timeout, the
// machine asks for the next epoch, and starts nothing until it has that (fence.go). It does the same for
// an epoch from before the node's start. A restart of the same version keeps its epoch.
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
