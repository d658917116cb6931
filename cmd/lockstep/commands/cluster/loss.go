package cluster

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// lossFlags are the operator's choices in a command that gives up transactions.
type lossFlags struct {
	yes bool
	client.RecoverOptions
}

func (f *lossFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&f.Resume, "resume", false, "don't pause schedules, delayed calls and push consumers")
	c.Flags().BoolVar(&f.KeepSequences, "keep-sequences", false, "don't let sequences jump, although they may then issue a number twice")
	c.Flags().BoolVar(&f.ReviveAccess, "revive-access", false, "with --yes: accept that revoked tokens may work again")
}

// confirm gets the operator's consent. A person gives all of it at the prompt, but --yes alone revives no tokens.
func (f *lossFlags) confirm(a *cli.App, loss cli.Destruction, mayReviveAccess bool) error {
	f.By = cli.WhoAmI()
	if f.yes && mayReviveAccess && !f.ReviveAccess {
		return cli.Usagef("the catalog goes back in time, so revoked tokens may work again: give --revive-access too, to confirm that")
	}
	if f.yes {
		return nil
	}
	if mayReviveAccess {
		loss.Does = "may let revoked tokens work again, and " + loss.Does
		f.ReviveAccess = true
	}
	return a.Confirm(&loss)
}
