package placement

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const versionsGroupUsage = "the `GROUP` that has the versions, if the task isn't defined, as after a restore"

// readVersions names the flag where the node would name a parameter.
func readVersions(ctx context.Context, cl *client.Client, group, name string) (*client.TaskVersions, error) {
	list, err := cl.TaskVersions(ctx, group, name)
	if group == "" && client.HasCode(err, "not_found") {
		return nil, fmt.Errorf("there is no task %q: if a group still has its versions, name that with --group", name)
	}
	return list, err
}

func taskVersions(a *cli.App) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "versions TASK",
		Short: "List the stored versions of a deployed task",
		Long:  "List the versions that a task's group keeps, newest first. -o yaml shows their definitions.",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&f.conn, "asking for the versions", func(ctx context.Context, cl *client.Client, args []string) error {
			list, err := readVersions(ctx, cl, f.group, args[0])
			if err != nil {
				return err
			}
			return a.Show(f.form, list.Raw, func(w io.Writer) error {
				t := cli.NewTable(w, "VERSION", "STATUS", "STORED", "PROGRAM", "SIZE", "RUNS")
				for _, v := range list.Versions {
					settings := flatten(v.Definition)
					t.Add(client.ShortVersion(v.ID), v.Status, v.Stored.UTC().Format(time.RFC3339), settings["program"], humanize.IBytes(uint64(v.Bytes)), settings["run"])
				}
				return t.Write(w)
			})
		}),
	}
	f.add(c, versionsGroupUsage)
	return c
}

func taskRollback(a *cli.App) *cobra.Command {
	var f rolloutFlags
	c := &cobra.Command{
		Use:   "rollback TASK [VERSION]",
		Short: "Return a deployed task to an earlier version",
		Long: `Roll out a stored version with its program and all its settings. The first digits of its id
are enough. Without VERSION, it is the one that ran before the current one, so a second
rollback undoes the first. During a rollout, it is the last one that all holders had.

` + rolloutExitCodes,
		Example: `  lockstep task rollback mailer
  lockstep task rollback mailer 3fa9c2 --group restored`,
		Args: cobra.RangeArgs(1, 2),
		RunE: f.runs(a, func(ctx context.Context, cl *client.Client, args []string) error {
			name := args[0]
			former, err := readFormer(ctx, cl, name)
			if err != nil {
				return err
			}
			list, err := readVersions(ctx, cl, f.group, name)
			if err != nil {
				return err
			}
			v, err := rollbackTarget(list, former.task, args[1:])
			if err != nil {
				return fmt.Errorf("%w (lockstep task versions %s --group %s)", err, name, list.Group)
			}
			showChanges(a, former.definition, v.Definition)
			d, err := cl.DeployStored(ctx, name, v.Definition, former.unchanged())
			if err != nil {
				return notBegun(ctx, name, err)
			}
			return f.follow(ctx, a, former, d)
		}),
	}
	f.add(c, versionsGroupUsage)
	return c
}

// rollbackTarget returns the version that named has, or else the one to return to. t may be nil.
func rollbackTarget(list *client.TaskVersions, t *client.Task, named []string) (*client.TaskVersion, error) {
	if len(named) > 0 {
		return list.Find(named[0])
	}
	status := "former"
	if t != nil && t.Rollout != nil && (t.Rollout.Status == client.RolloutRunning || t.Rollout.Status == client.RolloutReturning) {
		status = "current"
	}
	i := slices.IndexFunc(list.Versions, func(v client.TaskVersion) bool { return v.Status == status })
	if i < 0 {
		return nil, errors.New("no version ran before this one: name a stored version")
	}
	return &list.Versions[i], nil
}
