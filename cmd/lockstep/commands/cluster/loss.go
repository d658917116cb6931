package cluster

import (
	"strings"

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

// acceptOlderNode is for a node that takes no choices, and lets a loss repeat things. The operator must have asked for
// all that it does. The flags are then taken back, because it would refuse them.
func (f *lossFlags) acceptOlderNode(flags ...string) error {
	given := map[string]*bool{"--resume": &f.Resume, "--keep-sequences": &f.KeepSequences, "--revive-access": &f.ReviveAccess}
	for _, flag := range flags {
		if !*given[flag] {
			return cli.Usagef("the node runs a version before 0.2.0, which can't keep a loss from repeating things: ask an upgraded node, or give %s",
				strings.Join(flags, " "))
		}
	}
	for _, flag := range flags {
		*given[flag] = false
	}
	return nil
}
