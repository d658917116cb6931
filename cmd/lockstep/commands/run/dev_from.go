package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/cmd/lockstep/internal/configuration"
	"lockstep/router/client"
)

// devFrom reads the folder of --from, and lets a new cluster begin with it. It returns nil without that flag.
func devFrom(a *cli.App, cmd *cobra.Command, o *dev.Options, path string, p dev.Project, watching bool) (*configuration.Folder, error) {
	if path == "" {
		return nil, nil
	}
	if p.Schema != "" || watching {
		return nil, cli.Usagef("--from has its own schemas: leave out --schema and --watch")
	}
	folder, err := configuration.Read(path)
	if err != nil {
		return nil, cli.Usagef("--from: %w", err)
	}
	groups := folder.Schemas()
	if len(groups) == 0 {
		return nil, cli.Usagef("--from: %s has no schema: write one in groups/NAME/schema.yaml", path)
	}
	if cmd.Flags().Changed("group") && !slices.Contains(groups, o.Group) {
		return nil, cli.Usagef("--group: %s has no schema for %s: leave the flag out", path, o.Group)
	}
	o.FirstGroup = groups[0]
	o.Setup = func(ctx context.Context, cl *client.Client, o dev.Options) error {
		if !slices.Contains(groups, o.Group) {
			return cli.Usagef("the cluster in %s was begun with the group %s, which %s lacks: name another folder with --data", o.Data, o.Group, path)
		}
		plan, err := configuration.NewPlan(ctx, cl, folder, configuration.Options{Nodes: o.DataNodes(), Lenient: true})
		if err != nil {
			return err
		}
		err = plan.Apply(ctx, cli.New(a.In, a.Out, io.Discard), func(*configuration.Change) {}) // dev shows its own progress
		for _, line := range plan.Remarks() {
			o.Notice(cli.Plain(line))
		}
		return err
	}
	return folder, nil
}

// offerFolder compares an existing cluster with the folder. A failure is only reported, because the
// cluster is needed to fix it.
func offerFolder(ctx context.Context, a *cli.App, c *dev.Cluster, folder *configuration.Folder, ask bool) {
	if err := updateFrom(ctx, a, c, folder, ask); err != nil && ctx.Err() == nil {
		command := cli.CommandLine("lockstep", "apply", folder.Path, "--nodes", strings.Join(c.DataNodes(), ","), "--server", c.Address())
		fmt.Fprintf(cli.Escaped(a.Err), "lockstep dev: --from: %v\nTo apply the folder: %s\n\n", err, command)
	}
}

func updateFrom(ctx context.Context, a *cli.App, c *dev.Cluster, folder *configuration.Folder, ask bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	options := configuration.Options{Nodes: c.DataNodes(), Lenient: true, ClusterFlags: []string{"--server", c.Address()}}
	plan, err := configuration.NewPlan(ctx, cl, folder, options)
	if plan == nil || err == nil && len(plan.Changes)+len(plan.Warnings) == 0 {
		return err
	}
	out := cli.Escaped(a.Err)
	if plan.Write(out); err != nil || plan.Pending() == 0 {
		return err
	}
	if !ask {
		return errors.New("nothing was changed")
	}
	answer := make(chan error, 1)
	go func() { answer <- a.Confirm(plan.Question()) }() // dev handles Ctrl-C itself, so the signal does not end the read
	select {
	case <-ctx.Done():
		return nil
	case err := <-answer:
		if err != nil {
			return err
		}
	}
	return plan.Apply(ctx, a, func(c *configuration.Change) { c.WriteResult(out) })
}
