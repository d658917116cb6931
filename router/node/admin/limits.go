package admin

const (
	// changeAttempts limits how often Change tries if the catalog keeps changing.
	changeAttempts = 5
	// maxLabels is how many labels an operator can set on a node.
	maxLabels = 64
	// maxReplicas limits the replicas of a group. All of them execute every transaction, and a
	// majority must write it to disk.
	maxReplicas = 16
)
