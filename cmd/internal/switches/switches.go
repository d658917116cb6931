package switches

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// plain hides a value's method IsBoolFlag, from which the library takes the longer form.
type plain struct{ pflag.Value }

// ShowPlainly changes the help of a command and its subcommands. It changes the flags only when
// help is shown, because the library adds --help and --version late.
func ShowPlainly(root *cobra.Command) {
	usual := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			if flag.Value.Type() == "bool" {
				flag.Value = plain{flag.Value}
			}
		})
		return usual(cmd)
	})
}
