package api

import (
	"encoding/json"
	"time"

	"lockstep/router/jobs"
	"lockstep/router/tasks"
)

// TaskRun is one run of verify or backup.
type TaskRun = jobs.Run

// TaskPut is a request to define a task.
type TaskPut struct {
	Name       string
	Definition *tasks.Definition
	Only       Precondition
	By         TaskAuthor
}

// TaskAuthor is the caller that defines or deletes a task.
type TaskAuthor struct {
	Name, Token string // empty without a token
	Admin       bool   // of the whole cluster
	Session     bool   // the token is that of a session
}

// TaskNeedsAdmin explains the refusal of a privileged definition.
const TaskNeedsAdmin = "a task with a role, env, secrets or a program needs an admin of the whole cluster: use a token with the role admin"

// TaskStatus describes a task and its current and past holders.
type TaskStatus struct {
	Task   string `json:"task"`
	Group  string `json:"group"`
	Kind   string `json:"kind"`   // application, push, or the name of a task that every group has
	Status string `json:"status"` // assigned or unassigned
	Holder string `json:"holder"` // a node; empty if unassigned
	Epoch  uint64 `json:"epoch"`  // of the last assignment; 0: there was none
	// Since, Reason and Why describe the last assignment.
	Since  time.Time `json:"since,omitzero"`
	Reason string    `json:"reason,omitempty"`
	Why    string    `json:"why,omitempty"`
	// Holders lists the slots of a task with several holders.
	Holders []TaskHolder `json:"holders,omitempty"`
	// Version and Definition are set for application tasks.
	Version           uint64 `json:"version,omitempty"`
	*tasks.Definition `json:",omitempty"`
	// Deployed is the id of the version that Definition belongs to. Rollout is the last change of
	// versions, which may be under way.
	Deployed string       `json:"deployed,omitempty"`
	Rollout  *TaskRollout `json:"rollout,omitempty"`
	// Execution is the holder's report on the command or webhook.
	Execution *tasks.State `json:"execution,omitempty"`
	// Runs lists the latest runs of verify or backup, newest first. Schedule is a cron expression
	// in UTC, or empty if the task only runs on request.
	Runs     []TaskRun `json:"runs,omitempty"`
	Schedule string    `json:"schedule,omitempty"`
	// Stale says that no majority of the group could confirm this.
	Stale bool `json:"stale,omitempty"`
	// History lists the latest assignments, oldest first.
	History []TaskAssignment `json:"history"`
	// Truncated names the lists above that omit older entries.
	Truncated []string `json:"truncated,omitempty"`
	// Warnings point out valid but probably unintended settings. Only the answer to a definition has them.
	Warnings []string `json:"warnings,omitempty"`
}

// TaskHolder is one slot of a task with several holders.
type TaskHolder struct {
	Slot   string `json:"slot"` // its name in the log and in expect_task: task, task#2 …
	Holder string `json:"holder"`
	TaskAssignment
	Execution *tasks.State `json:"execution,omitempty"`
}

// TaskAssignment is one assignment.
type TaskAssignment struct {
	Slot   string    `json:"slot,omitempty"` // empty for the first slot
	Holder string    `json:"holder"`         // empty if the task was unassigned
	Epoch  uint64    `json:"epoch"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
	Why    string    `json:"why,omitempty"`
}

// TaskLogs is the last output of a task's command.
type TaskLogs struct {
	Task  string       `json:"task"`
	Group string       `json:"group"`
	Node  string       `json:"node"`
	Lines []tasks.Line `json:"lines"`
}

// TaskBrief names a task's holder.
type TaskBrief struct {
	Task   string    `json:"task"`
	Holder string    `json:"holder,omitempty"` // empty if unassigned
	Epoch  uint64    `json:"epoch"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
	Why    string    `json:"why,omitempty"`
}

// TaskFailure is a task that a node holds and can't do.
type TaskFailure struct {
	Group string `json:"group"`
	Task  string `json:"task"`
	// Refused means that the node's configuration forbids the task. Otherwise Times counts
	// consecutive failures of its command or webhook.
	Refused bool   `json:"refused,omitempty"`
	Times   int    `json:"times,omitempty"`
	Why     string `json:"why"`
}

// PolicyPut is a request to store a policy.
type PolicyPut struct {
	Name     string // must match the document
	Document []byte // YAML or JSON, as the client sent it
	Only     Precondition
	DryRun   bool    // only check
	Lifts    Consent // whether it may end a require for a group's copies
}

// PolicyStatus is a stored policy.
type PolicyStatus struct {
	Name     string
	Version  uint64 // the revision of the catalog that wrote it
	Document []byte // canonical JSON
	// Warnings point out valid but probably unintended settings.
	Warnings []string
	// Problem, if set, explains why this node can't use the policy.
	Problem string
	// Stale says that no majority of the catalog could confirm this.
	Stale bool
}

// PolicyResult is the result of a PolicyPut.
type PolicyResult struct {
	Policy   string   `json:"policy"`
	Version  uint64   `json:"version"` // the current version, or 0 if there is none
	Created  bool     `json:"created"` // there was none before
	Changed  bool     `json:"changed"` // false if the same policy was already stored
	DryRun   bool     `json:"dry_run"`
	Warnings []string `json:"warnings,omitempty"`
	Lifts    []string `json:"lifts,omitempty"` // the requires that end for existing groups
	// Document is the policy with defaults filled in.
	Document json.RawMessage `json:"document"`
}
