package setup

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands context and version.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, contextCommand(a), versionCommand(a))
}
