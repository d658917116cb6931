package api

import "time"

// SiteStatus describes a cluster's sites as one node sees them.
type SiteStatus struct {
	// Active is the site that votes. It and Standby are empty if the cluster has no standby.
	Active  string `json:"active"`
	Standby string `json:"standby"`
	// Failovers grows with each failover. One that was given up counts too.
	Failovers uint64 `json:"failovers"`
	// Fenced says why this node takes no part in its groups, and what to do.
	Fenced string `json:"fenced,omitempty"`
	// Pending lists what doesn't match the sites yet. It is empty once a change is complete.
	Pending []string       `json:"pending"`
	Sites   []Site         `json:"sites"`
	Groups  []StandbyGroup `json:"groups"`
}

// Site is the set of nodes with one value of the label site.
type Site struct {
	Name  string   `json:"name"`
	Nodes []string `json:"nodes"`
	// Away lists those of Nodes that don't answer.
	Away []string `json:"away,omitempty"`
}

// StandbyGroup says how far the standby site is behind in one group.
type StandbyGroup struct {
	Group    string `json:"group"`
	Revision uint64 `json:"revision"`
	// Copies counts the site's replicas that answer and have caught up once.
	Copies int `json:"copies"`
	// Node has the site's best replica, which a failover would use. It is empty if the site has none.
	Node string `json:"node,omitempty"`
	// Lag is how many revisions that replica lacks. LagMillis is the age of the oldest of them.
	Lag       uint64 `json:"lag"`
	LagMillis int64  `json:"lag_ms"`
	// Reason says why the site has no replica, or why the figures are old.
	Reason string `json:"reason,omitempty"`
}

// FailoverPlan is a proposed failover for an operator to approve.
type FailoverPlan struct {
	Site string `json:"site"`
	// Token identifies the plan. It is empty if the site is active already, and there is nothing to do.
	Token string `json:"token"`
	// Groups has the catalog, named system, and each group of which the site has a replica.
	Groups   []KeptGroup `json:"groups"`
	Warnings []string    `json:"warnings"`
	// MayReviveAccess means that revoked tokens may work again, which the order must confirm.
	MayReviveAccess bool `json:"may_revive_access,omitempty"`
	// TakesChoices is false at a node before version 0.2.0, which knows only the token, by and resume of an order.
	TakesChoices bool `json:"takes_choices,omitempty"`
}

// KeptGroup says how much of a group a failover keeps at least.
type KeptGroup struct {
	Group    string    `json:"group"`
	Node     string    `json:"node"`
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time,omitzero"`
	// Unapplied counts later entries of that replica's log. They are kept too.
	Unapplied uint64 `json:"unapplied,omitempty"`
	// Heard is the highest revision that the lost site has reported, if that is higher.
	Heard uint64 `json:"heard,omitempty"`
}

// FailoverOrder approves a FailoverPlan.
type FailoverOrder struct {
	RecoveryOrder
}

// Overridden lists the nodes whose fence an operator has opened.
type Overridden struct {
	Site  string   `json:"site"`
	Nodes []string `json:"nodes"`
}
