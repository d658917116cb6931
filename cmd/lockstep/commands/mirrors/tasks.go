package mirrors

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/mirror"
	"lockstep/router/tasks"
)

const (
	pollEvery = 100 * time.Millisecond
	// startPatience is how long a mirror may be without a node, or fail, before a command says so.
	startPatience = 10 * time.Second
	// verifyRound is how often the progress of a verification is fetched.
	verifyRound = 3 * time.Second
)

func createCommand(a *cli.App) *cobra.Command {
	d := tasks.Definition{Mirror: &tasks.Mirror{}}
	var c *cobra.Command
	c = a.OperationCommand(&cobra.Command{
		Use:   "create GROUP NAME --target TARGET",
		Short: "Mirror a group as a task of the cluster",
		Long: `Create the task NAME, which mirrors a group on one of its nodes, and moves if that fails.
TARGET names a database in the nodes' setting tasks.mirror_targets. Only admins may do this.

The command waits for the first load. Repeat it with other flags to change the mirror. It
keeps what you leave out: --tables "" chooses all tables again.`,
		Example: "  lockstep mirror create bank reports --target warehouse",
		Args:    cobra.ExactArgs(2),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "starting the mirror " + args[1] }, Table: command.Table(mirrorTable)},
		Before: func(args []string) error {
			if d.Group = args[0]; c.Flags().Changed("target") {
				return checkTarget(d.Mirror.Target)
			}
			return nil
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			only := client.TaskOptions{IfAbsent: true}
			former, etag, err := definitionOf(ctx, cl, args[1])
			if err == nil {
				only = client.TaskOptions{IfMatch: etag}
				keepOmitted(c, &d, former)
			} else if !client.HasCode(err, "not_found") {
				return nil, err
			}
			if err := checkTarget(d.Mirror.Target); err != nil {
				return nil, err
			}
			doc, err := store(ctx, cl, args[1], &d, only, wait)
			if err == nil && former != nil && (schemaOf(former) != schemaOf(&d) || former.Mirror.Target != d.Mirror.Target) {
				fmt.Fprintln(a.Err, cli.Plain(fmt.Sprintf("The schema %s stays in %s, and is no longer updated.", schemaOf(former), former.Mirror.Target)))
			}
			return doc, err
		},
		Progress: func(ctx context.Context, cl *client.Client, args []string) string {
			return progressOf(ctx, cl, args[1:])
		},
	})
	c.Flags().StringVar(&d.Mirror.Target, "target", "", "the `NAME` of the database in the nodes' configuration")
	c.Flags().StringVar(&d.Role, "role", "reader", "the `ROLE` with which the mirror reads")
	addMirrorFlags(c, d.Mirror)
	return c
}

func checkTarget(name string) error {
	if !tasks.TargetName.MatchString(name) {
		return cli.Usagef("--target: give the name of a target in the nodes' setting tasks.mirror_targets; only mirror run takes an address")
	}
	return nil
}

func schemaOf(d *tasks.Definition) string { return cmp.Or(d.Mirror.Schema, d.Group) }

// keepOmitted takes the settings whose flags aren't given from the former definition. Otherwise adding
// one flag could mirror tables that were left out on purpose.
func keepOmitted(c *cobra.Command, d, former *tasks.Definition) {
	m, was := d.Mirror, former.Mirror
	d.Labels, d.Payload, m.Paused, m.Reload = former.Labels, former.Payload, was.Paused, was.Reload
	for flag, keep := range map[string]func(){
		"role":        func() { d.Role = former.Role },
		"target":      func() { m.Target = was.Target },
		"schema":      func() { m.Schema = was.Schema },
		"tables":      func() { m.Tables = was.Tables },
		"round-times": func() { m.RoundTimes = was.RoundTimes },
		"replace-nul": func() { m.ReplaceNUL = was.ReplaceNUL },
	} {
		if !c.Flags().Changed(flag) {
			keep()
		}
	}
}

func pauseCommand(a *cli.App) *cobra.Command {
	return changeCommand(a, &cobra.Command{
		Use:   "pause MIRROR",
		Short: "Stop a mirror until it is resumed",
		Long:  "Stop a mirror. If the pause outlasts the change feed, the mirror loads all rows again afterwards.",
	}, func(m *tasks.Mirror, _ api.MirrorStatus) { m.Paused = true })
}

func resumeCommand(a *cli.App) *cobra.Command {
	return changeCommand(a, &cobra.Command{
		Use:   "resume MIRROR",
		Short: "Continue a mirror that is paused, or waits after a restore",
		Long: `Continue a paused mirror. If it waits because its group was restored or recovered, this
replaces all its rows, also those of transactions that the group has lost.`,
	}, func(m *tasks.Mirror, s api.MirrorStatus) { m.Paused, m.Reload = false, cmp.Or(s.WaitsFor, m.Reload) })
}

func changeCommand(a *cli.App, c *cobra.Command, change func(*tasks.Mirror, api.MirrorStatus)) *cobra.Command {
	c.Args = cobra.ExactArgs(1)
	return a.OperationCommand(c, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "changing the mirror " + args[0] }, Table: command.Table(mirrorTable)},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			d, etag, err := definitionOf(ctx, cl, args[0])
			if client.HasCode(err, "not_found") {
				return nil, fmt.Errorf("%w: lockstep mirror list shows the cluster's mirrors", err)
			} else if err != nil {
				return nil, err
			}
			s, err := statusOf(ctx, cl, args[0])
			if err != nil {
				return nil, err
			}
			change(d.Mirror, s)
			return store(ctx, cl, args[0], d, client.TaskOptions{IfMatch: etag}, wait)
		},
		Progress: progressOf,
	})
}

func deleteCommand(a *cli.App) *cobra.Command {
	var conn cli.Connection
	c := &cobra.Command{
		Use:   "delete MIRROR",
		Short: "Delete a mirror, and leave its tables in PostgreSQL",
		Long:  "Delete the mirror's task. Its schema stays in PostgreSQL, and a new mirror can continue it.",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&conn, "deleting the mirror", func(ctx context.Context, cl *client.Client, args []string) error {
			d, etag, err := definitionOf(ctx, cl, args[0])
			if client.HasCode(err, "not_found") {
				return a.NothingToDo(fmt.Errorf("there is no mirror %s", args[0]))
			} else if err != nil {
				return err
			}
			if err := cl.DeleteTask(ctx, args[0], client.TaskOptions{IfMatch: etag}); err != nil {
				return err
			}
			_, err = fmt.Fprintln(a.Out, cli.Plain(fmt.Sprintf("The mirror %s is deleted. Its schema %s stays in %s.", args[0], schemaOf(d), d.Mirror.Target)))
			return err
		}),
	}
	conn.AddFlags(c)
	a.Destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		d, _, err := definitionOf(ctx, cl, args[0])
		if err != nil {
			return nil
		}
		doc, _ := d.Canonical() // it was stored in that form
		return cli.DocumentLost("mirror", args[0], doc, "lockstep task apply "+cli.Plain(args[0])+" -")
	})
	return c
}

func listCommand(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{Use: "list", Short: "Show the mirrors with their delays and last errors", Args: cobra.NoArgs}, cli.Request{
		What: cli.FixedText("asking for the mirrors"), Table: command.Table(mirrorTable),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			all, err := mirrorsOf(ctx, cl)
			if err != nil {
				return nil, err
			}
			return json.Marshal(list{append([]api.MirrorStatus{}, all...)})
		},
	})
}

// list is a part of the cluster's status, and the output of the commands.
type list struct {
	Mirrors []api.MirrorStatus `json:"mirrors"`
}

func mirrorsOf(ctx context.Context, cl *client.Client) ([]api.MirrorStatus, error) {
	s, err := cl.Status(ctx)
	if err != nil {
		return nil, err
	}
	var l list
	err = cli.DecodeAnswer(s.Raw, &l)
	return l.Mirrors, err
}

// statusOf counts a mirror as vacant if the answering node doesn't know it yet.
func statusOf(ctx context.Context, cl *client.Client, name string) (api.MirrorStatus, error) {
	all, err := mirrorsOf(ctx, cl)
	if i := slices.IndexFunc(all, func(s api.MirrorStatus) bool { return s.Mirror == name }); i >= 0 {
		return all[i], nil
	}
	return api.MirrorStatus{Mirror: name, Phase: api.MirrorVacant}, err
}

func progressOf(ctx context.Context, cl *client.Client, args []string) string {
	s, _ := statusOf(ctx, cl, args[0])
	return describe(mirror.Status{Phase: s.Phase, Revision: s.Revision, Table: s.Table, Rows: s.Rows})
}

func definitionOf(ctx context.Context, cl *client.Client, name string) (d *tasks.Definition, etag string, err error) {
	t, err := cl.Task(ctx, "", name)
	if err != nil {
		return nil, "", err
	}
	if err := cli.DecodeAnswer(t.Raw, &d); err != nil {
		return nil, "", err
	}
	if d.Mirror == nil {
		return nil, "", fmt.Errorf("the task %s is no mirror: choose another name, or see lockstep task get %[1]s", name)
	}
	return d, t.ETag, nil
}

// store stores a definition. With wait, it returns when the mirror has paused or follows its group.
func store(ctx context.Context, cl *client.Client, name string, d *tasks.Definition, only client.TaskOptions, wait bool) (json.RawMessage, error) {
	doc, err := d.Canonical()
	if err != nil {
		return nil, err
	}
	stored, _, err := cl.PutTask(ctx, name, doc, only)
	if err != nil {
		return nil, err
	}
	for working := time.Now(); ; {
		s, err := statusOf(ctx, cl, name)
		if err != nil {
			return nil, err
		}
		switch current := s.Version >= stored.Version; {
		case !wait, current && (s.Phase == mirror.Following || s.Phase == api.MirrorPaused):
			return json.Marshal(list{[]api.MirrorStatus{s}})
		case current && s.WaitsFor != "":
			return nil, fmt.Errorf("%s: save what you need from PostgreSQL; then lockstep mirror resume %s replaces all rows", s.LastError, name)
		case current && s.Phase == mirror.Loading:
			working = time.Now()
		case current && s.Phase == mirror.Stopped, time.Since(working) > startPatience:
			return nil, whyNot(ctx, cl, s)
		}
		if !cli.Pause(ctx, pollEvery) {
			return nil, fmt.Errorf("the mirror is stored, and %s: lockstep mirror list shows how it goes on: %w", s.Phase, ctx.Err())
		}
	}
}

func whyNot(ctx context.Context, cl *client.Client, s api.MirrorStatus) error {
	why := lastError(s)
	if t, err := cl.Task(ctx, "", s.Mirror); why == "" && err == nil && t.Execution != nil {
		why = cmp.Or(t.Execution.Detail, t.Execution.Exit)
	} else if why == "" && err == nil {
		why = t.Why
	}
	return errors.New(cmp.Or(why, "it doesn't start") + "; the mirror is stored, and keeps trying")
}

func lastError(s api.MirrorStatus) string {
	if s.Cause != "" {
		s.LastError += " (PostgreSQL says: " + s.Cause + ")"
	}
	if s.Row != "" {
		return s.LastError + " (the row is " + s.Row + ")"
	}
	return s.LastError
}

func mirrorTable(w io.Writer, l list) error {
	t := cli.NewTable(w, "MIRROR", "GROUP", "TARGET", "SCHEMA", "NODE", "PHASE", "REVISION", "SECONDS BEHIND", "LAST ERROR").
		Prefer("MIRROR", "PHASE", "SECONDS BEHIND", "LAST ERROR")
	for _, s := range l.Mirrors {
		revision, delay, last := "", "", lastError(s)
		if s.Revision > 0 {
			revision, delay = fmt.Sprint(s.Revision), fmt.Sprintf("%.1f", float64(s.DelayMillis)/1000)
		}
		if last != "" && s.Phase == mirror.Following {
			last = "(resolved) " + last
		}
		if last != "" {
			last = s.LastErrorTime.Format(time.RFC3339) + " " + last
		}
		t.Add(s.Mirror, s.Group, s.Target, s.Schema, s.Node, s.Phase, revision, delay, last)
	}
	return t.Write(w)
}
