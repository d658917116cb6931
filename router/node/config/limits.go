package config

const (
	// minTokenLength is the minimum length of a join token that an operator chooses.
	minTokenLength = 16
	// minScrubBytes is the slowest scrub: a gigabyte in three hours.
	minScrubBytes = 100 << 10
)
