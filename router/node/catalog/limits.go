package catalog

const (
	// maxRunDetail and maxRunResult limit the bytes that are stored for a run of a job.
	maxRunDetail = 1000
	maxRunResult = 16 << 10
	// tokenIDLength is the length of a join token's id, a prefix of its hash. Collisions within a
	// cluster are unlikely.
	tokenIDLength = 8
)
