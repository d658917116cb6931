package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// connectionFlags are the flags of a Connection, in the order of the help.
var connectionFlags = []string{"context", "server", "nearby", "cacert", "cert", "key", "token", "token-file", "timeout"}

// WithoutConnectionFlags hides a command's connection flags while f runs, and returns them.
func WithoutConnectionFlags(cmd *cobra.Command, f func() error) (*pflag.FlagSet, error) {
	apart := pflag.NewFlagSet("connection", pflag.ContinueOnError)
	apart.SortFlags = false
	if ConnectionOf(cmd) != nil {
		for _, name := range connectionFlags {
			apart.AddFlag(cmd.Flags().Lookup(name))
		}
	}
	apart.VisitAll(func(flag *pflag.Flag) { flag.Hidden = true })
	defer apart.VisitAll(func(flag *pflag.Flag) { flag.Hidden = false })
	return apart, f()
}

// ListConnectionFlagsLast gives the connection flags their own heading, at the end of each help text.
func ListConnectionFlagsLast(root *cobra.Command) {
	usual := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		apart, err := WithoutConnectionFlags(cmd, func() error { return usual(cmd) })
		if err == nil && apart.HasFlags() {
			_, err = fmt.Fprint(cmd.OutOrStderr(), "\nConnection flags:\n", apart.FlagUsages())
		}
		return err
	})
}
