package cluster

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/client"
)

func groupFor(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "for SERIES COUNT KEY…",
		Short: "Print the group that has a key's data, without a cluster",
		Long: `Print a line with the group of each key, such as a tenant, in a series of COUNT groups.
"count" in a group.yaml creates such a series. The clients' function groupFor gives the
same answer. Put -- before a key that begins with a dash.`,
		Example: "  lockstep group for shop 16 acme",
		Args:    cobra.MinimumNArgs(3),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			name, keys := args[0], args[2:]
			if p := api.CheckGroupName(client.GroupInSeries(name, 0)); p != nil {
				return cli.Usagef("give the series' name, such as shop for shop-00: %s", p.Errors[0].Detail)
			}
			count, err := strconv.Atoi(args[1])
			if err != nil || count < 1 || count > client.MaxSeriesCount {
				return cli.Usagef("the count is a number from 1 to %d, not %q", client.MaxSeriesCount, args[1])
			}
			if err := cli.CheckText(keys); err != nil {
				return err
			}
			for _, key := range keys {
				group, err := client.GroupFor(name, count, key)
				if err != nil {
					return err
				}
				if _, err := fmt.Fprintln(a.Out, group); err != nil {
					return err
				}
			}
			return nil
		}),
	}
}
