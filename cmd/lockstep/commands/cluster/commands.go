package cluster

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands group, partition, node, site, cluster, apply, status, top and hold.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionOperate, groupCommand(a), partitionCommand(a), nodeCommand(a), siteCommand(a), clusterCommand(a), applyCommand(a), statusCommand(a), topCommand(a), holdCommand(a))
}
