package main

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/complete"
)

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
		if err := checkEncoding(cmd, args); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// checkEncoding names no value in its error, because that may be a secret.
func checkEncoding(cmd *cobra.Command, args []string) (err error) {
	// import compares its text with the bytes of a file. The names that it sends must be those of a schema.
	if cmd.CommandPath() == "lockstep import" {
		return nil
	}
	for i, arg := range args {
		if !utf8.ValidString(arg) && isArgumentSent(cmd, i) {
			return cli.NotText(fmt.Sprintf("argument %d of %s", i+1, cmd.CommandPath()))
		}
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !utf8.ValidString(f.Value.String()) && isFlagSent(cmd, f) {
			err = cli.NotText("--" + f.Name)
		}
	})
	return err
}

func isArgumentSent(cmd *cobra.Command, i int) bool {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 && i >= dash && definesTask(cmd) {
		return true
	}
	return !slices.ContainsFunc(complete.PlaceholdersAt(cmd, i), isLocal)
}

func isFlagSent(cmd *cobra.Command, f *pflag.Flag) bool {
	placeholder, _ := pflag.UnquoteUsage(f)
	switch {
	case placeholder == "COMMAND":
		return definesTask(cmd)
	case placeholder == "URL" && f.Name == "to": // PostgreSQL gets a mirror's password as it is
		return false
	}
	return !isLocal(placeholder)
}

// isLocal reports whether a placeholder stands for a path or a command of this machine, which may have any bytes.
func isLocal(placeholder string) bool {
	return slices.Contains([]string{"FILE", "FOLDER", "DIR", "SOURCE", "COMMAND", "ARGUMENT"}, placeholder)
}

// definesTask reports whether a command's COMMAND and ARGUMENT are for a node to run.
func definesTask(cmd *cobra.Command) bool {
	return strings.HasPrefix(cmd.CommandPath(), "lockstep task ")
}
