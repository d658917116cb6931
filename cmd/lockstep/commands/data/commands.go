package data

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands tx, query, sql, changes and calls.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, cli.WithUserFlags(txCommand(a)), cli.WithUserFlags(queryCommand(a)), cli.WithUserFlags(sqlCommand(a)),
		changesCommand(a), callsCommand(a))
}
