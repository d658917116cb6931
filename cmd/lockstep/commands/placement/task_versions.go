package placement

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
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
		return nil, &client.Problem{Code: "not_found", Detail: fmt.Sprintf("there is no task %q: if a group still has its versions, name that with --group", name)}
	}
	return list, err
}

func taskVersions(a *cli.App) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "versions TASK",
		Short: "List the stored versions of a deployed task",
		Long:  "List the versions that a task's group keeps, newest first. CHANGES compares each with the\none below it, without the values of variables. -o yaml shows their definitions.",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&f.conn, "asking for the versions", func(ctx context.Context, cl *client.Client, args []string) error {
			list, err := readVersions(ctx, cl, f.group, args[0])
			if err != nil {
				return err
			}
			return a.Show(f.form, list.Raw, func(w io.Writer) error { return versionTable(w, list) })
		}),
	}
	f.add(c, versionsGroupUsage)
	return c
}

func versionTable(w io.Writer, list *client.TaskVersions) error {
	t := cli.NewTable(w, "VERSION", "STATUS", "STORED", "PROGRAM", "SIZE", "RUNS", "CHANGES")
	for i, v := range list.Versions {
		settings, changed := flatten(v.Definition), ""
		if i+1 < len(list.Versions) {
			changed = changeSummary(list.Versions[i+1].Definition, v.Definition)
		}
		t.Add(client.ShortVersion(v.ID), v.Status, v.Stored.UTC().Format(time.RFC3339), settings["program"], humanize.IBytes(uint64(v.Bytes)), settings["run"], changed)
	}
	if err := t.Write(w); err != nil || !slices.ContainsFunc(list.Versions, func(v client.TaskVersion) bool { return v.Status == "stored" }) {
		return err
	}
	_, err := fmt.Fprintln(w, "\nstored: the group has it from before a fork, a restore or a deletion, and doesn't know whether it worked")
	return err
}

// changeSummary says in one line how a version differs from another.
func changeSummary(before, after client.TaskDefinition) string {
	lines := changes(before, after)
	if len(lines) == 0 { // versions always differ, so the node has hidden it
		return "~ env"
	}
	for i, line := range lines {
		if name, _, _ := strings.Cut(line, ":"); name == "~ program" || name == "~ run" { // they have columns
			lines[i] = name
		}
	}
	return strings.Join(lines, ", ")
}

func taskRollback(a *cli.App) *cobra.Command {
	var (
		f     rolloutFlags
		given identityFlags
	)
	c := &cobra.Command{
		Use:   "rollback TASK [VERSION]",
		Short: "Return a deployed task to an earlier version",
		Long: `Roll out a stored version with its program and all its settings. The first digits of its id
are enough. Without VERSION, it is the one that ran before the current one, so a second
rollback undoes the first. During a rollout, it is the last one that all holders had.

In a fork or a restored group, give VERSION and --group. If the version's role is only for
the original group, give --role too. A changed setting makes it a new version.

` + rolloutExitCodes,
		Example: `  lockstep task rollback mailer
  lockstep task rollback mailer 3fa9c2 --group restored --role restored-mailer`,
		Args: cobra.RangeArgs(1, 2),
	}
	c.RunE = f.runs(a, func(ctx context.Context, cl *client.Client, args []string) error {
		if c.Flag("role").Changed && given.role == "" {
			return cli.Usagef("--role is empty: name a role, or leave it out to keep that of the version")
		}
		return rollback(ctx, a, cl, &f, &given, args[0], args[1:])
	})
	f.add(c, versionsGroupUsage)
	given.add(c)
	return c
}

func rollback(ctx context.Context, a *cli.App, cl *client.Client, f *rolloutFlags, given *identityFlags, name string, named []string) error {
	former, err := readFormer(ctx, cl, name)
	if err != nil {
		return err
	}
	if t := former.task; t != nil && f.group != "" && f.group != t.Group {
		return fmt.Errorf("%s is a task of the group %s, and names are unique in the cluster: to start it in %s, first run lockstep task delete %[1]s; its versions stay", name, t.Group, f.group)
	}
	list, err := readVersions(ctx, cl, f.group, name)
	if err != nil {
		return err
	}
	if len(list.Versions) == 0 {
		return fmt.Errorf("the group %s has no versions of %s: lockstep task deploy stores one", list.Group, name)
	}
	v, err := rollbackTarget(list, former.task, named)
	if err != nil {
		var table strings.Builder
		_ = versionTable(&table, list) // a Builder takes everything
		return fmt.Errorf("%w\nName one of these, as in: lockstep task rollback %s VERSION --group %s\n%s", err, name, list.Group, strings.TrimSpace(table.String()))
	}
	if err := given.apply(v.Definition); err != nil {
		return err
	}
	showChanges(a, former.definition, v.Definition)
	d, err := cl.DeployStored(ctx, name, v.Definition, former.unchanged())
	if err != nil {
		return notBegun(ctx, name, err)
	}
	if d.Version != v.ID && given.given() {
		fmt.Fprintf(a.Err, "version %s with your changes is version %s\n", client.ShortVersion(v.ID), client.ShortVersion(d.Version))
	}
	return f.follow(ctx, a, former, d)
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
	switch {
	case i < 0 && t == nil:
		return nil, errors.New("the task is not defined, so you must name the version to start")
	case i < 0:
		return nil, errors.New("the task has no former version to return to")
	}
	return &list.Versions[i], nil
}
