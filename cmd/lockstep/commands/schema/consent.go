package schema

import (
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/router/api"
	"lockstep/router/client"
)

func breaksFlag(c *cobra.Command, o *client.SchemaOptions) {
	c.Flags().Var(cli.ConsentFlag{Allow: &o.AllowBreaks, Refuse: &o.RefuseBreaks}, "breaks",
		"what to do if the change breaks callers, roles, delayed calls, consumers or readers of the feed")
}

func consentFlags(c *cobra.Command, o *client.SchemaOptions) {
	c.Flags().Var(cli.ConsentFlag{Allow: &o.AllowDrops, Refuse: &o.RefuseDrops}, "drops", "what to do if the change drops, deletes or converts data")
	breaksFlag(c, o)
}

// withYes lets --yes allow all that no other flag refuses.
func withYes(o client.SchemaOptions, yes bool) client.SchemaOptions {
	if yes {
		o.AllowDrops, o.AllowBreaks = !o.RefuseDrops, !o.RefuseBreaks
	}
	return o
}

// harm has the kinds of harm that still need a consent.
type harm struct{ drops, breaks bool }

func unaccepted(plan *api.SchemaPlan, o client.SchemaOptions) harm {
	refusesAnyBreak := o.RefuseBreaks && len(plan.Dependants) > 0
	return harm{
		drops:  !o.AllowDrops && schemaplan.Losses(plan) != nil,
		breaks: refusesAnyBreak || !o.AllowBreaks && plan.BreaksOthers(),
	}
}

func (h harm) any() bool { return h.drops || h.breaks }

// ask gets the consent of a person. In a script, or if a flag refuses the harm, it lists the harm and returns the refusal.
func (h harm) ask(a *cli.App, o client.SchemaOptions, d *cli.Destruction, refusal *client.Problem) error {
	isRefused := h.drops && o.RefuseDrops || h.breaks && o.RefuseBreaks
	if !isRefused && a.HasPerson() {
		return a.Confirm(d)
	}
	a.Describe(d)
	var flags []string
	refusal.Code = schemaplan.CodeBreaks
	if h.drops {
		refusal.Code = schemaplan.CodeDrops
		flags = append(flags, "--drops=allow")
	}
	if h.breaks {
		flags = append(flags, "--breaks=allow")
	}
	refusal.Detail = "nothing was changed; to accept the change, give " + strings.Join(flags, " and ")
	return refusal
}
