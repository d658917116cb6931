package placer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// verdictLife limits the age and so the number of cached verdicts. A require may read the time.
const verdictLife = time.Second

// passage is the way of a part's params and result into another group of its transaction.
type passage struct{ from, to string }

// sharingCache has the verdicts for one version of the catalog.
type sharingCache struct {
	basis    *catalog.Catalog
	since    time.Time
	verdicts sync.Map // the result of judgePassage, by passage
}

// WhyNotShare returns why a group must not store data of another one, or "".
func (pl *Placer) WhyNotShare(ctx context.Context, from, to string) (string, error) {
	cat := pl.Catalog.Current()
	if len(cat.Policies) == 0 || cat.Format < engine.FormatSafety { // the earlier formats leave time to set labels
		return "", nil
	}
	why, err := pl.verdictOn(cat, passage{from, to})
	if why == "" {
		return "", err
	}
	pl.Catalog.TryCatchUp(ctx) // another node may have just confirmed the remedy
	return pl.verdictOn(pl.Catalog.Current(), passage{from, to})
}

func (pl *Placer) verdictOn(cat *catalog.Catalog, p passage) (string, error) {
	cache := pl.sharing.Load()
	if cache == nil || cache.basis != cat || time.Since(cache.since) > verdictLife {
		cache = &sharingCache{basis: cat, since: time.Now()}
		pl.sharing.Store(cache)
	}
	if why, known := cache.verdicts.Load(p); known {
		return why.(string), nil
	}
	if pl.Uncompiled() != "" {
		return "", &api.Problem{Code: "unavailable", Detail: "this node can't compile a policy, which may keep the groups' data apart: " +
			"upgrade this node, or correct the policy that lockstep policy list shows"}
	}
	why := judgePassage(pl.PolicySet(), cat, p, pl.Self.Clock.Now().UTC())
	cache.verdicts.Store(p, why)
	return why, nil
}

// judgePassage looks at where the receiving group may go, because it takes the data along, and at where it is.
func judgePassage(set *policy.Set, cat *catalog.Catalog, p passage, now time.Time) (why string) {
	source, hasSource := cat.Group(p.from)
	target, hasTarget := cat.Group(p.to)
	if !hasSource || !hasTarget || api.SharesWith(source.Labels, p.to) {
		return ""
	}
	from := policy.Group{Name: source.Name, Labels: source.Labels}
	if !isRestricted(set, from) {
		return ""
	}
	if ban := set.Lifted(set, from, policy.Group{Name: target.Name, Labels: target.Labels}, catalogNodes(cat), now); ban != nil {
		return fmt.Sprintf("for %s, %s, but that doesn't bind %s: give both the same require", p.from, ban, p.to)
	}
	for _, r := range cat.DataReplicas(p.to) {
		row, listed := cat.Node(r.Node)
		own, has := cat.Replica(p.from, r.Node)
		if !listed || has && own.Kind != catalog.KindWitness { // the node has that data anyway
			continue
		}
		if ban := set.Forbids(from, unmeasured(row, policy.Available).Node, now); ban != nil {
			return fmt.Sprintf("for %s, %s, but %s has a copy on %s: move that copy", p.from, ban, p.to, row.Name)
		}
	}
	return ""
}

func isRestricted(set *policy.Set, g policy.Group) bool {
	return slices.ContainsFunc(set.Guarding(g), func(p *policy.Policy) bool { return len(p.Require) > 0 })
}

// liftsOfSharing says to which further groups a change of labels lets restricted data go.
func liftsOfSharing(set *policy.Set, cat *catalog.Catalog, before, after policy.Group) (lifts []string) {
	if !isRestricted(set, after) {
		return nil
	}
	for _, group := range api.Sharers(after.Labels) {
		if api.SharesWith(before.Labels, group) {
			continue
		}
		text := fmt.Sprintf("transactions across groups and write-backs may then take data of %s to wherever %s is", after.Name, group)
		if _, exists := cat.Group(group); !exists && group != "*" { // no refusal, because lockstep apply may be about to create it
			text += fmt.Sprintf(" (there is no group %s: check the name, because any later group with it gets that right)", group)
		}
		lifts = append(lifts, text)
	}
	return lifts
}

// liftsOfPartners names the groups whose parts a group would take along with its new labels. It remembers only recent ones.
func (pl *Placer) liftsOfPartners(ctx context.Context, cat *catalog.Catalog, after policy.Group) (lifts []string) {
	set, nodes, now := pl.PolicySet(), catalogNodes(cat), pl.Self.Clock.Now().UTC()
	for _, trace := range pl.TracesOf(ctx, after.Name) {
		partner, exists := cat.Group(trace.Name)
		if trace.Kind != api.RemainsInSharingGroup || !exists || api.SharesWith(partner.Labels, after.Name) {
			continue
		}
		if set.Lifted(set, policy.Group{Name: partner.Name, Labels: partner.Labels}, after, nodes, now) != nil {
			lifts = append(lifts, fmt.Sprintf("%[1]s has parts of %[2]s, which lockstep group erase %[1]s removes", after.Name, partner.Name))
		}
	}
	return lifts
}
