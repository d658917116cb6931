package api

import (
	"time"

	"lockstep/router/tasks"
)

// Values of TaskRollout.Status.
const (
	RolloutRunning   = "running"   // holders get the new version, one at a time
	RolloutDone      = "done"      // all have it
	RolloutReturning = "returning" // it has failed, and holders get the former version back
	RolloutFailed    = "failed"    // all have the former version again
)

// TaskRollout describes how a version of a deployed task replaces another.
type TaskRollout struct {
	// ID is the revision of the catalog that began it.
	ID      uint64    `json:"id"`
	From    string    `json:"from,omitempty"` // empty for the first version
	To      string    `json:"to"`
	Status  string    `json:"status"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	// Passed lists the slots where the new version has passed. Slot is the one that changes now.
	Passed []string `json:"passed,omitempty"`
	Slot   string   `json:"slot,omitempty"`
	// Why says what it waits for, or why it has failed. Node is where.
	Why  string `json:"why,omitempty"`
	Node string `json:"node,omitempty"`
	// Output has the last lines of the failed version. Only operators see it.
	Output []string `json:"output,omitempty"`
	// Down names the slots where the former version has returned and doesn't stay up, with the reasons.
	Down string `json:"down,omitempty"`
}

// Values of TaskVersion.Status.
const (
	VersionCurrent    = "current"
	VersionFormer     = "former" // a rollback returns to it
	VersionRollingOut = "rolling_out"
	VersionFailed     = "failed"
	VersionEarlier    = "earlier"
	VersionStored     = "stored" // the task, if there is one, has never run it
)

// TaskVersion is a stored version of a deployed task.
type TaskVersion struct {
	ID         string            `json:"id"`
	Stored     time.Time         `json:"stored"` // when it was last deployed
	Bytes      int64             `json:"bytes"`  // of its program
	Status     string            `json:"status"`
	Definition *tasks.Definition `json:"definition"`
}

// TaskVersions lists the versions of a task, newest first.
type TaskVersions struct {
	Task     string        `json:"task"`
	Group    string        `json:"group"`
	Versions []TaskVersion `json:"versions"`
}
