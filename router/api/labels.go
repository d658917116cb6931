package api

import (
	"slices"
	"strings"
)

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
	// Misplaced describes the copies that the new labels forbid.
	Misplaced []string `json:"misplaced,omitempty"`
}

// SharesWithLabel lists the groups that may store a group's data from transactions across groups and write-backs,
// whatever its policy requires. Commas separate the names, and * stands for all groups.
const SharesWithLabel = "lockstep_shares_with"

// Sharers returns the names in a group's SharesWithLabel.
func Sharers(labels map[string]string) []string {
	return strings.Fields(strings.ReplaceAll(labels[SharesWithLabel], ",", " "))
}

// SharesWith reports whether a group's labels let another group store its data.
func SharesWith(labels map[string]string, group string) bool {
	allowed := Sharers(labels)
	return slices.Contains(allowed, group) || slices.Contains(allowed, "*")
}
