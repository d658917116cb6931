package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/policy"
	"lockstep/router/api"
)

const overruleFlag = "overrule-policy"

// unmetPolicy is a group for whose copies the policies allow too few nodes of the new cluster.
type unmetPolicy struct {
	Group   string   `json:"group"`
	Reasons []string `json:"reasons"`
	Copies  int      `json:"copies"`        // that it should get
	Allowed int      `json:"allowed_nodes"` // that may store it
}

// policyDocuments returns the policies that will be in force by name: the backup's, and the new cluster's others.
func (r *restoreRun) policyDocuments(ctx context.Context, now api.ClusterRestore) (map[string][]byte, error) {
	documents := map[string][]byte{}
	if len(now.Restored) == 0 { // otherwise they were restored before, and the operator may have changed them
		for _, p := range r.plan.contents.Policies {
			documents[p.Name] = []byte(p.Document)
		}
	}
	own, _, err := r.cl.Policies(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range own {
		if documents[p.Policy] != nil {
			continue
		}
		stored, err := r.cl.Policy(ctx, p.Policy)
		if err != nil {
			return nil, err
		}
		documents[p.Policy] = stored.Document
	}
	return documents, nil
}

// fitPolicies finds the groups to restore for which the policies allow too few of the nodes.
func (r *restoreRun) fitPolicies(now api.ClusterRestore, nodes []api.NodeStatus) error {
	ctx, cancel := r.conn.Context(r.cmd)
	defer cancel()
	documents, err := r.policyDocuments(ctx, now)
	if err != nil {
		return fmt.Errorf("read the new cluster's policies: %w", err)
	}
	forbids, err := forbidding(documents)
	if err != nil {
		return err
	}
	missing := r.missing(now)
	for i, g := range r.plan.Groups {
		if !slices.ContainsFunc(missing, func(other groupPlan) bool { return other.Name == g.Name }) {
			continue
		}
		row, _ := r.plan.contents.Group(g.Name)
		u := unmetPolicy{Group: g.Name, Copies: g.Copies}
		for _, n := range nodes {
			why := forbids(policy.Group{Name: g.Name, Labels: row.Labels}, policy.Node{Name: n.Name, Labels: n.Labels, Version: n.Version, OS: n.OS, Arch: n.Arch})
			if why == "" {
				u.Allowed++
			} else if !slices.Contains(u.Reasons, why) {
				u.Reasons = append(u.Reasons, why)
			}
		}
		if u.Allowed < u.Copies {
			r.plan.Groups[i].Copies = r.plan.noteUnmet(u, r.overrule)
		}
	}
	return nil
}

// forbidding returns a function that says why a node must not store a group, or "".
func forbidding(documents map[string][]byte) (func(policy.Group, policy.Node) string, error) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		return nil, err
	}
	var list []*policy.Policy
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		p, _ := compiler.ReadStored(documents[name])
		if p == nil {
			return func(policy.Group, policy.Node) string { return "the policy " + name + " doesn't compile" }, nil
		}
		list = append(list, p)
	}
	set, err := compiler.NewSet(list...)
	return func(g policy.Group, n policy.Node) string {
		ban := set.Forbids(g, n, time.Now().UTC())
		if ban == nil {
			return ""
		}
		ban.Failure = "" // it differs between nodes, and a missing label is plain from the expression
		return ban.String()
	}, err
}

// noteUnmet says what becomes of a group, and returns its number of copies.
func (plan *clusterPlan) noteUnmet(u unmetPolicy, overrule bool) int {
	plan.Unmet = append(plan.Unmet, u)
	why := fmt.Sprintf("%s needs %s, and has %d that it may use: %s.", u.Group, cli.Counted(u.Copies, "node"), u.Allowed, cli.Plain(strings.Join(u.Reasons, "; ")))
	switch {
	case overrule:
		plan.note("%s It gets copies on other nodes, because of --%s.", why, overruleFlag)
	case u.Allowed == 0:
		plan.note("%s Label the nodes, or give --%s.", why, overruleFlag)
	default:
		plan.note("%s So it gets only %s. For more, label the nodes, or give --%s.", why, cli.Counted(u.Allowed, "copy"), overruleFlag)
		return u.Allowed
	}
	return u.Copies
}

// checkPolicies refuses a restore in which a group has no node that may store it.
func (r *restoreRun) checkPolicies() error {
	var homeless []string
	for _, u := range r.plan.Unmet {
		if u.Allowed == 0 {
			homeless = append(homeless, fmt.Sprintf("%s (%s)", u.Group, strings.Join(u.Reasons, "; ")))
		}
	}
	if homeless == nil || r.overrule {
		return nil
	}
	return cli.Usagef("nothing was changed, because no node may store %s: label the nodes, or give --%s", cli.Plain(strings.Join(homeless, ", ")), overruleFlag)
}
