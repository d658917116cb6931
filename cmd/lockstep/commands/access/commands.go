package access

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands auth, token, role and audit.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionOperate, authCommand(a), tokenCommand(a), roleCommand(a), auditCommand(a))
}
