package export

import "time"

const (
	// exportFreshWait bounds how long a recording waits to have all that was
	// acknowledged before: an election's time and more.
	exportFreshWait = time.Second
	// exportRound is how long a recording that follows waits for an entry at a time,
	// exportPause the least time between its rounds, so that they are few under load,
	// and exportSilence how long it writes nothing at the most.
	exportRound   = 250 * time.Millisecond
	exportPause   = 50 * time.Millisecond
	exportSilence = 10 * time.Second
	// relayEndWait is how long a node may take to end an answer that it was asked to end.
	relayEndWait = 5 * time.Second
	// exportFrame is how much of a recording one frame between nodes holds.
	exportFrame = 1 << 20
	// maxExports is how many recordings a node writes at once: each reads the disk,
	// and hashes or compresses on a core.
	maxExports = 4
	// maxFeeds is how many readers of change feeds a node serves at once. feedPiece is
	// how much is written to one at a time, feedPause the least time between two looks at
	// what is new, so that a busy group's changes go out together, and feedSilence how
	// long nothing is written at the most (interface.md). feedLook is how often a feed
	// without news looks whether its reader may still have it, and feedFreshWait how long
	// a copy is waited for that does not know what a feed asks for.
	maxFeeds      = 256
	feedPiece     = 256 << 10
	feedPause     = 5 * time.Millisecond
	feedSilence   = 10 * time.Second
	feedLook      = time.Second
	feedFreshWait = 5 * time.Second
)
