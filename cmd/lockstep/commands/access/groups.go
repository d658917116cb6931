package access

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/access"
	"lockstep/router/client"
)

// groupsTimeout is short, because a new token waits to be printed.
const groupsTimeout = 5 * time.Second

// unmatchedGroups are the warnings about rights for groups that don't exist. Those are no error,
// because the group may be created later.
type unmatchedGroups []string

// find checks names and patterns. It finds nothing if the groups can't be listed.
func (u *unmatchedGroups) find(ctx context.Context, cl *client.Client, patterns ...string) {
	patterns = slices.DeleteFunc(patterns, func(p string) bool { return p == "" || p == access.All })
	if len(patterns) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, groupsTimeout)
	defer cancel()
	var list struct{ Groups []struct{ Name string } }
	if doc, err := cl.Groups(ctx); err != nil || json.Unmarshal(doc, &list) != nil {
		return
	}
	var names []string
	for _, g := range list.Groups {
		names = append(names, g.Name)
	}
	slices.Sort(patterns)
	for _, pattern := range slices.Compact(patterns) {
		if slices.ContainsFunc(names, func(name string) bool { return access.Covers(pattern, name) }) {
			continue
		}
		next := "To list the groups: lockstep group list"
		if near := cli.Closest(pattern, names); near != "" {
			next = "Did you mean " + near + "?"
		}
		*u = append(*u, "No group matches "+cli.Plain(pattern)+" yet. "+next)
	}
}

// warnAfter makes a command print the warnings when it ends, in every output format.
func (u *unmatchedGroups) warnAfter(a *cli.App, c *cobra.Command) {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		for _, warning := range *u {
			fmt.Fprintln(a.Err, "lockstep: warning:", warning)
		}
		return err
	}
}
