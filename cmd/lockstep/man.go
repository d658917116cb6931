package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"lockstep/cmd/lockstep/cli"
	"lockstep/txlog/outfile"
)

// manCommand writes the manual pages of all commands, for packages.
func manCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write manual pages of all commands into a folder",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return cli.Usagef("%w", err)
			}
			if err := writeManPages(cmd.Root(), args[0]); err != nil {
				return fmt.Errorf("writing manual pages: %w", err)
			}
			return nil
		}),
	}
}

func writeManPages(c *cobra.Command, folder string) error {
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			if err := writeManPages(sub, folder); err != nil {
				return err
			}
		}
	}
	page, err := manPage(c)
	if err != nil {
		return err
	}
	return outfile.Write(filepath.Join(folder, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"), []byte(page), 0o644)
}

// manPage returns a command's page, with the connection flags in a section of their own.
func manPage(c *cobra.Command) (string, error) {
	var page, other strings.Builder
	generate := func(c *cobra.Command, into *strings.Builder) error {
		c.DisableAutoGenTag = true // keeps the pages reproducible
		return doc.GenMan(c, &doc.GenManHeader{Title: "LOCKSTEP", Section: "1", Source: "Lockstep", Manual: "Lockstep"}, into)
	}
	apart, err := cli.WithoutConnectionFlags(c, func() error { return generate(c, &page) })
	if err != nil || !apart.HasFlags() {
		return page.String(), err
	}
	// The library has no further sections, so it formats the flags as those of another command.
	only := &cobra.Command{Use: "connection"}
	only.Flags().SortFlags = false
	only.Flags().AddFlagSet(apart)
	only.InitDefaultHelpFlag()
	only.Flag("help").Hidden = true
	if err := generate(only, &other); err != nil {
		return "", err
	}
	_, options, _ := strings.Cut(other.String(), ".SH OPTIONS")
	return strings.Replace(page.String(), ".SH SEE ALSO", ".SH CONNECTION OPTIONS"+options+"\n.SH SEE ALSO", 1), nil
}
