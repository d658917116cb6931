package run

import (
	"slices"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands dev, serve, cert, debug and keep.
func Commands(a *cli.App, watch Watch) []*cobra.Command {
	return slices.Concat(
		cli.InSection(cli.SectionRun, devCommand(a, watch), serveCommand(a), certCommand(a)),
		cli.InSection(cli.SectionOperate, debugCommand(a)),
		[]*cobra.Command{keepCommand(a)},
	)
}
