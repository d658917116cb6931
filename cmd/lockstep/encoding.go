package main

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/complete"
)

// localPlaceholders stand for paths and commands of this machine, which may have any bytes.
var localPlaceholders = []string{"FILE", "FOLDER", "DIR", "SOURCE", "COMMAND", "ARGUMENT"}

// refuseOtherEncodings makes the commands that talk to a cluster refuse text that isn't UTF-8.
// JSON would replace its letters, so that two users or tenants could get the same name.
func refuseOtherEncodings(c *cobra.Command) {
	for _, sub := range c.Commands() {
		refuseOtherEncodings(sub)
	}
	run := c.RunE
	if run == nil || cli.ConnectionOf(c) == nil {
		return
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkFlagsAreText(cmd); err != nil {
			return err
		}
		if err := cli.CheckText(sentArguments(cmd, args)); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// checkFlagsAreText names no value in its error, because a flag may have a secret.
func checkFlagsAreText(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if err == nil && isSentAsText(cmd, f) && !utf8.ValidString(f.Value.String()) {
			err = cli.NotText("--" + f.Name)
		}
	})
	return err
}

func isSentAsText(cmd *cobra.Command, f *pflag.Flag) bool {
	placeholder, _ := pflag.UnquoteUsage(f)
	switch {
	case placeholder == "COMMAND":
		return definesTask(cmd)
	case f.Name == "to": // PostgreSQL gets a mirror's password as it is
		return false
	}
	return !slices.Contains(localPlaceholders, placeholder)
}

// sentArguments leaves out the arguments that stay on this machine.
func sentArguments(cmd *cobra.Command, args []string) (sent []string) {
	dash := cmd.ArgsLenAtDash()
	for i, arg := range args {
		isLocal := slices.ContainsFunc(complete.PlaceholdersAt(cmd, i), func(word string) bool {
			return slices.Contains(localPlaceholders, word)
		})
		isForNode := definesTask(cmd) && dash >= 0 && i >= dash
		if isForNode || !isLocal {
			sent = append(sent, arg)
		}
	}
	return sent
}

// definesTask reports whether a command's COMMAND and ARGUMENT are for a node to run.
func definesTask(cmd *cobra.Command) bool {
	return strings.HasPrefix(cmd.CommandPath(), "lockstep task ")
}
