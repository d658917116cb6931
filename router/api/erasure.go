package api

import "time"

// Erasure describes one erasure of a group, and where its data may still be.
type Erasure struct {
	Group  string `json:"group"`
	Status string `json:"status"`
	// Deleted means that the group no longer exists. The erasure then concerns all its data, and has no revision.
	Deleted bool `json:"deleted,omitempty"`
	// Revision is the last one whose deletions it erases. ErasedRevision is that of the latest erasure that is done.
	Revision       uint64    `json:"revision"`
	ErasedRevision uint64    `json:"erased_revision"`
	Began          time.Time `json:"began,omitzero"`
	Due            time.Time `json:"due,omitzero"`
	Finished       time.Time `json:"finished,omitzero"`
	// Next is set if no erasure covers the revision yet, and erase_every will begin one.
	Next     time.Time `json:"next,omitzero"`
	Overdue  bool      `json:"overdue,omitempty"`
	WaitsFor []string  `json:"waits_for,omitempty"`

	Nodes   []NodeErasure `json:"nodes"`
	Remains []Remainder   `json:"remains"`
	// KeepsIDHashes means that the hashes of committed ids stay, because the setting used_ids is keep.
	KeepsIDHashes bool `json:"keeps_id_hashes,omitempty"`
}

// The statuses of an Erasure, in their order.
const (
	ErasureNone     = "none"
	ErasureWaiting  = "waiting"  // for the group's past to end
	ErasureCleaning = "cleaning" // the nodes rewrite their files
	ErasureDone     = "done"
)

// NodeErasure is one node's part in an erasure.
type NodeErasure struct {
	Node      string `json:"node"`
	Confirmed bool   `json:"confirmed"`
	Detail    string `json:"detail,omitempty"` // what it does, or why it can't
}

// Remainder is a place that may still have erased data. No erasure deletes it.
type Remainder struct {
	Kind  string    `json:"kind"`
	Name  string    `json:"name,omitempty"`
	Node  string    `json:"node,omitempty"`
	Count int64     `json:"count,omitempty"`
	Until time.Time `json:"until,omitzero"`  // when it ends by itself, if that is known
	Never bool      `json:"never,omitempty"` // it is known that it doesn't
	Do    string    `json:"do,omitempty"`
}

// The kinds of a Remainder outside of the group's state.
const (
	RemainsInBackups          = "backups"
	RemainsInFork             = "fork"
	RemainsInForkBackups      = "backups of a deleted fork"
	RemainsInOriginal         = "original"
	RemainsInOriginalBackups  = "backups of the original"
	RemainsInNamesakeBackups  = "backups of a deleted namesake"
	RemainsInFormerPlace      = "former place of backups"
	RemainsInUnfinishedBackup = "unfinished backup"
	RemainsInUnknownFolder    = "unknown folder"
	RemainsInMirror           = "mirror"
	RemainsSetAside           = "set-aside data"
	RemainsOnNode             = "absent node"
	RemainsInSharingGroup     = "group with shared transactions"
	RemainsUnnamed            = "other places"
)
