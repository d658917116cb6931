package testfile

// Limits of a test file. Handwritten files stay well below them.
const (
	// maxFileBytes equals the size limit of a transaction document.
	maxFileBytes = 4 << 20
	// maxTests limits the tests in one file.
	maxTests = 10_000
	// maxNodes limits the values in one part of a file after expanding aliases, which can double
	// the size with each line.
	maxNodes = 200_000
	// maxDepth limits the nesting of values.
	maxDepth = 64
	// maxProblems limits the reported mistakes per file.
	maxProblems = 20
	// maxFailures limits the reported differences per test.
	maxFailures = 50
	// maxShown is how much of a value a difference shows, in bytes.
	maxShown = 400
)
