package api

import "lockstep/engine/access"

// CallerRights says what a caller or a role may do while authentication is on.
type CallerRights struct {
	Group string `json:"group"`
	// Groups lists all groups in which it has a role. Roles are those in Group.
	Groups []string `json:"groups"`
	Roles  []string `json:"roles"`
	// InCluster and InGroup list its rights that are not about data: view, work, operate, administer and measure.
	InCluster []string `json:"in_cluster"`
	InGroup   []string `json:"in_group"`
	access.Survey
}
