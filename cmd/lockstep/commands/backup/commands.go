package backup

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands backup, restore, replay and verify.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionOperate, backupCommand(a), restoreCommand(a), replayCommand(a), verifyCommand(a))
}
