package schema

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/editor"
)

func schemaEditor(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "editor",
		Short: "Print a JSON Schema with which editors complete and check your files",
		Long: `Print one JSON Schema for schemas, roles, policies and the tests of schemas and policies.
Editors with the YAML language server use it in files that begin with this line:

  # yaml-language-server: $schema=./lockstep.schema.json

It describes the fields of the newest language, so print it again after an upgrade.
It doesn't check names and expressions: lockstep schema check does.`,
		Example: `  lockstep schema editor > lockstep.schema.json`,
		Args:    cobra.NoArgs,
		RunE: a.Runs(func(*cobra.Command, []string) error {
			described, err := editor.JSONSchema()
			if err == nil {
				_, err = a.Out.Write(described)
			}
			return err
		}),
	}
}
