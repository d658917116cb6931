package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// liftsParam gives the consent to end a require for the copies of a group.
const liftsParam = "lifts"

// changeLabels needs an admin of the whole cluster, because a group's own admin must not escape its policies.
func (h policyHandlers) changeLabels(ctx context.Context, rq *router.Request) *api.Problem {
	if p := rq.Require(callers.Administer, ""); p != nil {
		return p
	}
	change := api.LabelChange{Group: rq.Group, DryRun: rq.Flag("dry_run", false), Lifts: api.Consent(rq.Text(liftsParam))}
	if p := router.DecodeJSON(rq.Body(), &change); p != nil {
		return p
	}
	if len(change.Labels) == 0 {
		return api.Invalid("/labels", "name the labels to set, and those to remove with null")
	}
	var words []string
	for _, name := range slices.Sorted(maps.Keys(change.Labels)) {
		if value := change.Labels[name]; value != nil {
			words = append(words, name+"="+*value)
		} else {
			words = append(words, name+"-")
		}
	}
	rq.OverrulesPolicy = change.Labels[api.SharesWithLabel] != nil && !change.DryRun
	noteConsent(rq, strings.Join(words, " "))
	return rq.Reply(h.policies.ChangeGroupLabels(ctx, change))
}

// noteConsent gives the audit log the request's target, and its consent to end a require.
func noteConsent(rq *router.Request, target string) {
	rq.About = target
	if api.Consent(rq.Text(liftsParam)) == api.ConsentAllow {
		rq.About += " lifts=allow"
	}
}
