package placer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

// maxNamedLifts limits the groups that a refusal names.
const maxNamedLifts = 5

// catalogNodes describes the nodes for checks that ignore their state.
func catalogNodes(cat *catalog.Catalog) (nodes []policy.Node) {
	for _, row := range cat.Nodes {
		nodes = append(nodes, unmeasured(row, policy.Available).Node)
	}
	return nodes
}

// liftsOfPolicy says which groups lose a require if a policy is replaced or deleted. next has the policies after that.
func (pl *Placer) liftsOfPolicy(cat *catalog.Catalog, name string, next *policy.Set) (lifts []string) {
	set, rows, list := pl.compiledPolicies()
	i := slices.IndexFunc(rows, func(row catalog.Policy) bool { return row.Name == name })
	if i >= 0 && list[i].Policy == nil {
		lifts = append(lifts, unknownLift(name))
	}
	nodes, now := catalogNodes(cat), pl.Self.Clock.Now().UTC()
	for _, row := range cat.Groups {
		g := policy.Group{Name: row.Name, Labels: row.Labels}
		if ban := set.Lifted(next, g, g, nodes, now); ban != nil {
			lifts = append(lifts, liftText(g.Name, ban))
		}
	}
	return lifts
}

func liftText(group string, ban *policy.Ban) string {
	text := fmt.Sprintf("the data of %s, and the parts of other groups that it stores, may then go to nodes that the policy %s now excludes with %s",
		group, ban.Policy, ban.Require)
	if ban.Unproven {
		text += " (the check can't rule that out)"
	}
	return text
}

func unknownLift(name string) string {
	return fmt.Sprintf("this node can't compile the policy %s, so it can't tell what that requires", name)
}

// checkConsent refuses a change that ends a require, unless the request allows that. A dry run only shows it.
func checkConsent(lifts []string, consent api.Consent, dryRun bool) error {
	if lifts == nil || consent == api.ConsentAllow || dryRun && consent == api.ConsentUnsaid {
		return nil
	}
	text := strings.Join(lifts[:min(len(lifts), maxNamedLifts)], "; ")
	if more := len(lifts) - maxNamedLifts; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return &api.Problem{Code: "lifts_require", Detail: text + ". To accept that, give lifts=allow"}
}

// ChangeGroupLabels sets and removes labels of a group.
func (pl *Placer) ChangeGroupLabels(ctx context.Context, change api.LabelChange) (result api.GroupLabels, err error) {
	err = whileStale(ctx, func() (err error) {
		result, err = pl.tryLabels(ctx, change)
		return err
	})
	return result, err
}

func (pl *Placer) tryLabels(ctx context.Context, change api.LabelChange) (api.GroupLabels, error) {
	result := api.GroupLabels{Group: change.Group, DryRun: change.DryRun}
	if err := pl.Catalog.CatchUp(ctx); err != nil {
		return result, err
	}
	cat := pl.Catalog.Current()
	g, ok := cat.Group(change.Group)
	if !ok {
		return result, api.UnknownGroup(change.Group)
	}
	labels, err := changedLabels(g.Labels, change.Labels)
	if err != nil {
		return result, err
	}
	result.Labels, result.Changed = labels, !maps.Equal(labels, g.Labels)
	if !result.Changed {
		return result, nil
	}
	if name := pl.Uncompiled(); name != "" {
		result.Lifts = append(result.Lifts, unknownLift(name))
	}
	set := pl.PolicySet()
	before, after := policy.Group{Name: g.Name, Labels: g.Labels}, policy.Group{Name: g.Name, Labels: labels}
	if ban := set.Lifted(set, before, after, catalogNodes(cat), pl.Self.Clock.Now().UTC()); ban != nil {
		result.Lifts = append(result.Lifts, liftText(g.Name, ban))
		result.Lifts = append(result.Lifts, pl.liftsOfPartners(ctx, cat, after)...)
	}
	result.Lifts = append(result.Lifts, liftsOfSharing(set, cat, before, after)...)
	if miss := pl.NearMiss(cat, after, g.Labels); miss != "" {
		result.Lifts = append(result.Lifts, miss)
	}
	relabelled := g
	relabelled.Labels = labels
	result.Misplaced = pl.misplacedCopies(cat, relabelled, cat.Nodes)
	if err := checkConsent(result.Lifts, change.Lifts, change.DryRun); err != nil || change.DryRun {
		return result, err
	}
	tx, err := putLabels(cat, g, labels)
	if err != nil {
		return result, err
	}
	_, err = pl.Catalog.Execute(ctx, cat, tx)
	pl.Catalog.Refresh()
	return result, err
}

// NearMiss describes a new label that seems mistyped, so that the group escapes a require. It returns "" if there is none.
func (pl *Placer) NearMiss(cat *catalog.Catalog, g policy.Group, stored map[string]string) string {
	return pl.PolicySet().NearMiss(g, stored, catalogNodes(cat), pl.Self.Clock.Now().UTC())
}

// changedLabels applies a change, in which nil removes a label.
func changedLabels(old map[string]string, change map[string]*string) (map[string]string, error) {
	labels := map[string]string{}
	maps.Copy(labels, old)
	for name, value := range change {
		if value == nil {
			delete(labels, name)
		} else {
			labels[name] = *value
		}
	}
	if labels[callers.ReservedLabel] != old[callers.ReservedLabel] {
		return nil, api.Invalid("/labels/"+callers.ReservedLabel, "this label never changes, because it decides who may read the group")
	}
	if err := policy.CheckLabels(labels, old); err != nil {
		return nil, api.Invalid("/labels", err.Error())
	}
	return labels, nil
}

// putLabels returns the transaction that stores labels if the group's row has not changed since it was read.
func putLabels(basis *catalog.Catalog, g catalog.Group, labels map[string]string) ([]byte, error) {
	return ifRulesStay(basis, transaction{
		Steps: []step{
			{"get": step{"table": "groups", "key": []string{"params.name"}, "as": "g", "optional": true}},
			{"require": step{"expr": "g != null && g._revision == params.revision", "code": catalog.CodeStale}},
			{"update": step{"table": "groups", "key": []string{"params.name"}, "set": step{"labels": "params.labels"}}},
		},
		Params: map[string]any{"name": g.Name, "revision": g.Revision, "labels": labels},
	})
}
