package engine

// These names have moved. Their aliases are only for programs that use the old ones.

import (
	"lockstep/engine/dedup"
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
)

// Deprecated: Use package lockstep/engine/dedup.
type OutcomeIndex = dedup.Index

// Deprecated: Use package lockstep/engine/feed.
type (
	Event     = feed.Event
	Message   = feed.Message
	RowChange = feed.RowChange
)

// Deprecated: Use package lockstep/engine/keyspace.
type (
	Batch    = keyspace.Batch
	Iterator = keyspace.Iterator
	Reader   = keyspace.Reader
	Store    = keyspace.Store
)
