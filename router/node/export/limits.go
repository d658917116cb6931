package export

import "time"

// Recordings.
const (
	// maxExports limits a node's concurrent recordings. Each reads the disk and uses a core to hash
	// or compress.
	maxExports = 4
	// exportFreshWait limits the wait to catch up at the start. It is longer than an election.
	exportFreshWait = time.Second
	// exportRound limits one wait for a new entry.
	exportRound = 250 * time.Millisecond
	// exportPause is the pause between rounds, which keeps them few under load.
	exportPause = 50 * time.Millisecond
	// exportSilence is the longest time without output.
	exportSilence = 10 * time.Second
)

// Change feeds.
const (
	// maxFeeds limits a node's concurrent readers.
	maxFeeds = 256
	// feedPiece is about how many bytes are written at a time.
	feedPiece = 256 << 10
	// feedPause is the pause before waiting for changes, so that a busy group's changes go out in
	// batches.
	feedPause = 5 * time.Millisecond
	// feedSilence is the longest time without output.
	feedSilence = 10 * time.Second
	// feedRefresh is how often an idle feed checks its reader's access.
	feedRefresh = time.Second
	// feedFreshWait limits the wait for a replica that doesn't know the requested revision or table.
	feedFreshWait = 5 * time.Second
)

// Relays.
const (
	// exportFrame limits the payload of one frame between nodes.
	exportFrame = 1 << 20
	// relayEndWait is how long a node may take to end its answer when asked to.
	relayEndWait = 5 * time.Second
)
