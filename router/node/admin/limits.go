package admin

const (
	// changeAttempts bounds how often a change of nodes or copies is judged anew where
	// the catalog changed between the judgement and the change.
	changeAttempts = 5
	// maxLabels is how many labels an operator can set on a node.
	maxLabels = 64
	// maxCopies is how many copies a group can be made with: each transaction is
	// executed by all, and a majority waits for the disk.
	maxCopies = 16
)
