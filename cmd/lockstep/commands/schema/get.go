package schema

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func schemaGet(a *cli.App) *cobra.Command {
	var types bool
	c := command.Remote(a, &cobra.Command{
		Use:     "get GROUP",
		Aliases: []string{"show"},
		Short:   "Show a group's schema",
		Long: `Show an overview of a group's schema, with the param and result types of procedures.
-o yaml or json prints the document, ready to edit and apply. --types adds the types in the
field "derived", which is ignored when the document is applied. JSON has sorted keys; the
other forms keep the order of the schema's files.

The default output and "derived" also list the drops that "schema restore" can undo.`,
		Example: "  lockstep schema get bank -o yaml > schema.yaml",
		Args:    cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		read := cl.Schema
		if form != cli.FormatJSON { // programs may compare the canonical text
			read = func(ctx context.Context, group string) (*client.Schema, error) {
				return cl.SchemaAsWritten(ctx, group, types || form == cli.FormatTable)
			}
		} else if types {
			read = cl.TypedSchema
		}
		stop := a.Waiting("asking for the schema")
		s, err := read(ctx, args[0])
		stop()
		if err != nil {
			return err
		}
		return a.Show(form, s.Document, func(w io.Writer) error { return schemaTable(w, s) })
	})
	c.Flags().BoolVar(&types, "types", false, "with -o yaml or json: add the types of procedures")
	return c
}
