package main

import (
	"slices"

	"github.com/spf13/cobra"
)

// runCommands returns the commands of this package.
func runCommands(a *app) []*cobra.Command {
	return slices.Concat(
		inSection(sectionRun, devCommand(a), serveCommand(a), certCommand(a)),
		inSection(sectionOperate, debugCommand(a)),
		[]*cobra.Command{keepCommand(a)},
	)
}

// dataCommands returns the commands of this package.
func dataCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, txCommand(a), queryCommand(a), sqlCommand(a), changesCommand(a))
}

// schemaCommands returns the commands of this package.
func schemaCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, schemaCommand(a))
}

// transferCommands returns the commands of this package.
func transferCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, importCommand(a), exportCommand(a))
}

// servicesCommands returns the commands of this package.
func servicesCommands(a *app) []*cobra.Command {
	return inSection(sectionUse, topicCommand(a), consumerCommand(a), fileCommand(a), scheduleCommand(a), laterCommand(a))
}

// backupCommands returns the commands of this package.
func backupCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, backupCommand(a), restoreCommand(a), replayCommand(a), verifyCommand(a))
}

// placementCommands returns the commands of this package.
func placementCommands(a *app) []*cobra.Command {
	return slices.Concat(
		inSection(sectionUse, taskCommand(a)),
		inSection(sectionOperate, policyCommand(a)),
	)
}

// accessCommands returns the commands of this package.
func accessCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, authCommand(a), tokenCommand(a), roleCommand(a), auditCommand(a))
}

// clusterCommands returns the commands of this package.
func clusterCommands(a *app) []*cobra.Command {
	return inSection(sectionOperate, groupCommand(a), partitionCommand(a), nodeCommand(a), clusterCommand(a), statusCommand(a), topCommand(a), holdCommand(a))
}
