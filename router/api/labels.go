package api

// LabelChange is a request to change a group's labels.
type LabelChange struct {
	Group  string             `json:"-"`
	Labels map[string]*string `json:"labels"` // nil removes a label
	DryRun bool               `json:"-"`
	Lifts  Consent            `json:"-"` // whether it may end a require for the group's copies
}

// GroupLabels is the result of a LabelChange.
type GroupLabels struct {
	Group   string            `json:"group"`
	Labels  map[string]string `json:"labels"`
	Changed bool              `json:"changed"`
	DryRun  bool              `json:"dry_run"`
	Lifts   []string          `json:"lifts,omitempty"` // the requires that end
}

// SharesWithLabel lists the groups that may store a group's parts of transactions across groups, whatever its policy
// requires. Commas separate the names, and * stands for all groups.
const SharesWithLabel = "lockstep_shares_with"
