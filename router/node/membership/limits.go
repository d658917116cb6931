package membership

const (
	// maxSystemVoters is how many copies of the catalog have a vote.
	maxSystemVoters = 5
)
