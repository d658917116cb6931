package config

const (
	// A join token has tokenBytes random bytes, which nobody guesses, and one that was
	// chosen at least minTokenLetters; its id has tokenIDLetters of its hash, which few
	// tokens of a cluster share. maxTokens bounds what every node keeps of them.
	minTokenLetters = 16
	// minScrubBytes is the slowest scrub: a gigabyte in three hours.
	minScrubBytes = 100 << 10
)
