package command

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Run is the code of a command that talks to a cluster.
type Run func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error

// Remote adds the connection's flags and -o to c, and makes it call run with their values. For a
// single request, cli.App.RequestCommand does more of the work.
func Remote(a *cli.App, c *cobra.Command, run Run) *cobra.Command {
	var conn cli.Connection
	var form cli.Format
	conn.AddFlags(c)
	form.AddFlag(c)
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error { return run(cmd, &conn, form, args) })
	return c
}
