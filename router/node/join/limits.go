package join

import "time"

const (
	// joinWait limits one attempt to join. joinPause is the delay between attempts.
	joinWait  = 10 * time.Second
	joinPause = 200 * time.Millisecond
	// greetWait limits one call of greet.
	greetWait = time.Second
	// findPeersEvery is the interval of FindPeers.
	findPeersEvery = 500 * time.Millisecond
	// tokenBytes is the number of random bytes in a join token, enough to rule out guessing.
	tokenBytes = 24
	// maxTokens limits the join tokens, which every node keeps in memory.
	maxTokens = 100
)
