package schema

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands init and schema.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, initCommand(a), schemaCommand(a))
}

func schemaCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("schema", "Show, check, test and apply a group's schema",
		schemaGet(a), schemaApply(a), schemaRestore(a), schemaPurge(a), schemaUpgrade(a), schemaCheck(a), schemaDiff(a), schemaFmt(a), schemaTest(a), schemaRun(a), schemaTypes(a), schemaEditor(a))
}
