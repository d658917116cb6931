package main

import (
	"slices"

	"github.com/spf13/cobra"
)

// runCommands returns the commands of this package.
func runCommands(a *app) []*cobra.Command {
	return slices.Concat(
		inSection(sectionRun, a.devCommand(), a.serveCommand(), a.certCommand()),
		inSection(sectionOperate, a.debugCommand()),
		[]*cobra.Command{a.keepCommand()},
	)
}

// dataCommands returns the commands of this package.
func dataCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, a.txCommand(), a.queryCommand(), a.sqlCommand(), a.changesCommand())
}

// schemaCommands returns the commands of this package.
func schemaCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, a.schemaCommand())
}

// transferCommands returns the commands of this package.
func transferCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, a.importCommand(), a.exportCommand())
}

// servicesCommands returns the commands of this package.
func servicesCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, a.topicCommand(), a.consumerCommand(), a.fileCommand(), a.scheduleCommand(), a.laterCommand())
}

// backupCommands returns the commands of this package.
func backupCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, a.backupCommand(), a.restoreCommand(), a.replayCommand(), a.verifyCommand())
}

// placementCommands returns the commands of this package.
func placementCommands(a *app) []*cobra.Command {
	return slices.Concat(
		inSection(sectionUse, a.taskCommand()),
		inSection(sectionOperate, a.policyCommand()),
	)
}

// accessCommands returns the commands of this package.
func accessCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, a.authCommand(), a.tokenCommand(), a.roleCommand(), a.auditCommand())
}

// clusterCommands returns the commands of this package.
func clusterCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, a.groupCommand(), a.partitionCommand(), a.nodeCommand(), a.clusterCommand(), a.statusCommand(), a.topCommand(), holdCommand(a))
}
