package command

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// LiftsFlag adds --lifts, the consent to end a require of a policy. Without it, the node refuses.
func LiftsFlag(c *cobra.Command, allow *bool) {
	c.Flags().Var(cli.ConsentFlag{Allow: allow, Refuse: new(bool)}, "lifts", "what to do if the change lets a group's data go to nodes that a policy now excludes")
}
