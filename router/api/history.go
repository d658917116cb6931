package api

import "time"

// History measures what a group's state has besides its rows. Forks and backups carry all of it.
type History struct {
	// SinceRevision and SinceTime say how far back the change feed and earlier revisions reach, with
	// deleted and replaced rows. They are zero if the state has none.
	SinceRevision uint64    `json:"since_revision,omitempty"`
	SinceTime     time.Time `json:"since_time,omitzero"`
	// IDs counts those of transactions, with their outcomes, and of messages. MoreIDs means that the
	// count has stopped at its limit.
	IDs          uint64 `json:"ids"`
	MoreIDs      bool   `json:"more_ids,omitempty"`
	Messages     uint64 `json:"messages"`
	DeadMessages uint64 `json:"dead_messages"`
	Drops        uint64 `json:"drops"`
	FailedCalls  uint64 `json:"failed_calls"`
	// SchemaChange means that one is in progress.
	SchemaChange bool `json:"schema_change,omitempty"`

	// A copy without history keeps these. An unfinished run has its params and the key at which it stands.
	Files          uint64 `json:"files"`
	DelayedCalls   uint64 `json:"delayed_calls"`
	UnfinishedRuns uint64 `json:"unfinished_runs"`
}
