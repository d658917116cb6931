package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/client"
)

// checkPolicies refuses a target that the source's require doesn't bind. The nodes can't do that, because they see
// only reads and writes. A caller who may not read the policies copies like any other application.
func checkPolicies(ctx context.Context, cl *client.Client, source, target string) error {
	set, err := requiringPolicies(ctx, cl)
	if client.HasCode(err, "forbidden") {
		return nil
	}
	if err != nil || set == nil {
		return err
	}
	from, err := labelledGroup(ctx, cl, source)
	if err != nil || api.SharesWith(from.Labels, target) {
		return err
	}
	to, err := labelledGroup(ctx, cl, target)
	if err != nil {
		return err
	}
	nodes, err := labelledNodes(ctx, cl)
	if err != nil {
		return err
	}
	if ban := set.Lifted(set, from, to, nodes, time.Now().UTC()); ban != nil {
		return fmt.Errorf("for %[1]s, %[3]s, but that doesn't bind %[2]s, so nothing was written. Give both the same require. "+
			"If this data may leave, an admin of the cluster can add %[2]s to the label %[4]s of %[1]s: see lockstep group label --help",
			source, target, ban, api.SharesWithLabel)
	}
	return nil
}

// requiringPolicies returns the cluster's policies, or nil if none has a require.
func requiringPolicies(ctx context.Context, cl *client.Client) (*policy.Set, error) {
	listed, _, err := cl.Policies(ctx)
	if err != nil || !slices.ContainsFunc(listed, func(p client.Policy) bool { return len(p.Require) > 0 }) {
		return nil, err
	}
	compiler, err := policy.NewCompiler()
	if err != nil {
		return nil, err
	}
	var all []*policy.Policy
	for _, entry := range listed {
		stored, err := cl.Policy(ctx, entry.Policy)
		if err != nil {
			return nil, err
		}
		p, _ := compiler.ReadStored(stored.Document)
		if p == nil {
			return nil, fmt.Errorf("this program can't compile the policy %s, which may keep the groups' data apart: upgrade it, or correct the policy", entry.Policy)
		}
		all = append(all, p)
	}
	return compiler.NewSet(all...)
}

func labelledGroup(ctx context.Context, cl *client.Client, name string) (policy.Group, error) {
	var g struct{ Labels map[string]string }
	doc, err := cl.Group(ctx, name)
	if err == nil {
		err = json.Unmarshal(doc, &g)
	}
	return policy.Group{Name: name, Labels: g.Labels}, err
}

func labelledNodes(ctx context.Context, cl *client.Client) (nodes []policy.Node, err error) {
	var list struct {
		Nodes []struct {
			Name, Version, OS, Arch string
			Labels                  map[string]string
		}
	}
	doc, err := cl.Nodes(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &list)
	}
	for _, n := range list.Nodes {
		nodes = append(nodes, policy.Node{Name: n.Name, Labels: n.Labels, Version: n.Version, OS: n.OS, Arch: n.Arch})
	}
	return nodes, err
}
