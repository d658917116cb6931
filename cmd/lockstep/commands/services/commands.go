package services

import (
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
)

// Commands returns the commands topic, consumer, file, schedule and later.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, topicCommand(a), consumerCommand(a), fileCommand(a), scheduleCommand(a), laterCommand(a))
}
