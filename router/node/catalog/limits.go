package catalog

const (
	// RunsKept is how many runs of a job of a group are remembered; maxRunDetail and
	// maxRunResult are the most bytes that each tells.
	maxRunDetail = 1000
	maxRunResult = 16 << 10
	// A join token has tokenBytes random bytes, which nobody guesses, and one that was
	// chosen at least minTokenLetters; its id has tokenIDLetters of its hash, which few
	// tokens of a cluster share. maxTokens bounds what every node keeps of them.
	tokenIDLetters = 8
)
