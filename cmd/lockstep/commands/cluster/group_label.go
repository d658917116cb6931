package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/series"
	"lockstep/router/api"
	"lockstep/router/client"
)

func groupLabel(a *cli.App) *cobra.Command {
	var (
		option client.LabelOptions
		change map[string]*string
		done   *client.GroupLabels
	)
	c := &cobra.Command{
		Use:   "label GROUP (NAME=VALUE | NAME-)...",
		Short: "Set or remove labels of a group",
		Long: `Set labels of a group, or remove those that end in -. The others stay. It needs an admin of
the whole cluster. The label lockstep_access never changes.

Policies know a group by its labels. A change that ends a require for the group's copies
needs --lifts=allow. The answer names the copies that must move afterwards.

The label lockstep_shares_with lists the groups that may store this group's data from
transactions across groups and write-backs, whatever it requires. Separate them by commas,
or give *.`,
		Example: `  lockstep group label orders residency=eu
  lockstep group label orders residency- --lifts=allow`,
		Args: cobra.MinimumNArgs(2),
		PreRunE: func(_ *cobra.Command, args []string) (err error) {
			if change, err = labelChanges(args[1:]); err != nil {
				return cli.Usagef("%w", err)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&option.DryRun, "dry-run", false, "show what would change, and change nothing")
	command.LiftsFlag(c, &option.AllowLifts)
	return a.RequestCommand(c, cli.Request{
		What: func(args []string) string { return "changing the labels of " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			if err := checkSeriesStays(ctx, cl, args[0], change); err != nil {
				return nil, err
			}
			if done, err = cl.ChangeGroupLabels(ctx, args[0], change, option); err != nil {
				return nil, err
			}
			return done.Raw, nil
		},
		Table: func(w io.Writer, doc json.RawMessage) error {
			verb, labels := "has", "no labels"
			if done.DryRun {
				verb = "would have"
			}
			if len(done.Labels) > 0 {
				labels = "the labels " + joinPairs(done.Labels)
			}
			_, err := fmt.Fprintln(w, cli.Plain(done.Group), verb, cli.Plain(labels))
			for _, lift := range done.Lifts {
				fmt.Fprintln(w, "  lifts:", cli.Plain(lift))
			}
			return errors.Join(err, showMisplaced(w, doc))
		},
	})
}

// showMisplaced prints the copies that a change of labels leaves on forbidden nodes.
func showMisplaced(w io.Writer, doc json.RawMessage) error {
	var answer struct {
		Misplaced []string `json:"misplaced"`
	}
	err := cli.DecodeAnswer(doc, &answer)
	for _, line := range answer.Misplaced {
		fmt.Fprintln(w, "  misplaced:", cli.Plain(line))
	}
	return err
}

// checkSeriesStays refuses to change the labels that make a group part of a series, because they say which group has a key.
func checkSeriesStays(ctx context.Context, cl *client.Client, group string, change map[string]*string) error {
	_, changesName := change[series.NameLabel]
	_, changesCount := change[series.CountLabel]
	if !changesName && !changesCount {
		return nil
	}
	g, err := command.Decode[api.GroupStatus](cl.Group(ctx, group))
	if s, isMember := series.Of(group, g.Labels); isMember {
		return fmt.Errorf("%s is part of the series %s, so it keeps the labels %s and %s: leave them out", group, s, series.NameLabel, series.CountLabel)
	}
	return err
}
