package placement

import (
	"slices"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands task and policy.
func Commands(a *cli.App) []*cobra.Command {
	return slices.Concat(
		cli.InSection(cli.SectionUse, taskCommand(a)),
		cli.InSection(cli.SectionOperate, policyCommand(a)),
	)
}
