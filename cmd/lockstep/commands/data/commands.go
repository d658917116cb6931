package data

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands tx, query, sql, changes and calls.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, txCommand(a), queryCommand(a), sqlCommand(a), changesCommand(a), callsCommand(a))
}
