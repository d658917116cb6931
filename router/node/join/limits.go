package join

import "time"

const (
	// joinWait bounds one attempt to join, joinPause lies between attempts.
	joinWait  = 10 * time.Second
	joinPause = 200 * time.Millisecond
	// greetWait bounds asking the named members for their cluster at a restart.
	greetWait = time.Second
	// seekEvery lies between such questions while the node is not ready.
	seekEvery = 500 * time.Millisecond
	// A join token has tokenBytes random bytes, which nobody guesses, and one that was
	// chosen at least minTokenLetters; its id has tokenIDLetters of its hash, which few
	// tokens of a cluster share. maxTokens bounds what every node keeps of them.
	tokenBytes = 24
	maxTokens  = 100
)
