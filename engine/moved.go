package engine

import (
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
)

// These names have moved. Use those on the right.
type (
	Iterator  = keyspace.Iterator
	Batch     = keyspace.Batch
	Reader    = keyspace.Reader
	Store     = keyspace.Store
	Event     = feed.Event
	RowChange = feed.RowChange
	Message   = feed.Message
)
