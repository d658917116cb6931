package router

import (
	"context"
	"fmt"

	"lockstep/router/across/document"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// checkSharing refuses a transaction that would take a group's data to where its policy doesn't allow it.
// The coordinator and the group of each part store all params and results, because a repair needs them.
func (a *acrossRequest) checkSharing(ctx context.Context, doc *document.Document) error {
	for i, part := range doc.Parts {
		if part.Barrier { // it has no data
			continue
		}
		if err := a.checkPassage(ctx, i, part.Group, a.Group); err != nil {
			return err
		}
		for _, other := range doc.Parts {
			if err := a.checkPassage(ctx, i, part.Group, other.Group); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *acrossRequest) checkPassage(ctx context.Context, part int, from, to string) error {
	if from == to || a.srv.cfg.WhyNotShare == nil {
		return nil
	}
	why, err := a.srv.cfg.WhyNotShare(ctx, from, to)
	if why == "" {
		return err
	}
	if a.Require(callers.Operate, "") != nil { // the reason names policies and nodes
		why = "a placement policy doesn't allow that: ask an operator to place both alike"
	}
	detail := fmt.Sprintf("the group %[2]s would store the params and result of the part in %[1]s; %[3]s. Or use a transaction for each group. "+
		"If this data may leave, an admin of the cluster can add %[2]s to the label %[4]s of %[1]s: see lockstep group label --help",
		from, to, why, api.SharesWithLabel)
	return &api.Problem{Code: "policy_forbids", Group: from, Part: new(part), Detail: detail}
}
