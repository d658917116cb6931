package transfer

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands import and export.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, importCommand(a), exportCommand(a))
}
