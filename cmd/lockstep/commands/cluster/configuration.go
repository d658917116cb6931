package cluster

import (
	"errors"
	"io"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/configuration"
	"lockstep/engine/lang"
)

func clusterExport(a *cli.App) *cobra.Command {
	var (
		out        string
		yes, plain bool
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "export --out FOLDER",
		Short: "Write the cluster's configuration to a folder, for git",
		Long: `Write the cluster's configuration in the form that "lockstep apply" reads:

` + configuration.Layout + `

A file that already describes its object stays as it is, with its comments. The files of
objects that the cluster lacks are removed, and invalid files of its objects are replaced.
The command asks before that, and before it rewrites a file that has comments. In a script
give --yes. Other files are never touched.

Rows, tokens, positions, pauses and deployed programs are not exported. Values that look
like credentials are written as (hidden). The command asks before it writes any other
new variable, argument, payload or path of a URL, because that could be one too. In a
script give --plain-values. This needs an admin of the whole cluster.`,
		Example: "  lockstep cluster export --out config",
		Args:    cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		if out == "" {
			return cli.Usagef("give --out FOLDER")
		}
		conn.NeedsMajority(cmd)
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		stop := sync.OnceFunc(a.Waiting("reading the configuration"))
		done, err := configuration.Export(cmd.Context(), cl, out, func(d *cli.Destruction) error {
			if stop(); yes {
				return nil
			}
			return a.Confirm(d)
		}, func(places []string) error {
			stop()
			if plain {
				return nil
			}
			return reviewValues(a, places)
		})
		if stop(); err != nil {
			return err
		}
		return a.ShowValue(form, done, done.Write)
	})
	c.Flags().StringVar(&out, "out", "", "the `FOLDER` to write; it may have an earlier export")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask before files or comments are discarded")
	c.Flags().BoolVar(&plain, "plain-values", false, "confirm that the doubtful values are no credentials")
	return c
}

// reviewValues asks whether values may go into files. It shows only their places, because its text may reach a log.
func reviewValues(a *cli.App, places []string) error {
	const remedy = "move credentials into the nodes' tasks.secrets"
	if !a.HasPerson() {
		return cli.Usagef("these values could be credentials, and would be written as they are: %s; %s, and give --plain-values to confirm the rest",
			cli.Plain(strings.Join(places, "; ")), remedy)
	}
	return a.Confirm(&cli.Destruction{
		Does: "writes these values as they are, although they could be credentials", Parts: places,
		Back: "Before that, " + remedy + ".", Name: "plain", Passing: true,
	})
}

func applyCommand(a *cli.App) *cobra.Command {
	var (
		o                  configuration.Options
		dryRun, check, yes bool
		drops, breaks      = consent("refuse"), consent("allow")
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "apply FOLDER",
		Short: "Make the cluster's configuration match a folder",
		Long: `Check a folder, show how it differs from the cluster, and apply that after you confirm.
In a script give --yes. "lockstep cluster export" writes such a folder:

` + configuration.Layout + `

Objects that the folder lacks are listed, and never deleted. A schema change that drops,
deletes or converts data is refused without --drops=allow. If the command fails or is
interrupted, repeat it. It needs an admin of the whole cluster, and only the groups that the
folder names.

While a schema changes, the roles that change with it permit only what both their versions
permit, and such consumers and mirrors are paused. The plan lists them.

--check only compares, and exits with 1 if the cluster differs. That includes schemas, roles,
consumers and tasks without a file, if the folder has their group.yaml. The role config-reader
is enough, but it can't compare values that look like credentials. If a file has such a value in
place of (hidden), the check names it and fails, unless you give --skip-hidden.

A deployed task's file names its program, but doesn't have it. If the group has that program,
apply begins a rollout and doesn't wait for its end. Otherwise it skips the task, applies
the rest, and exits with 1.`,
		Example: `  lockstep apply config --dry-run
  lockstep apply config --check --token-file ci.token
  lockstep apply config --yes --copies 1 --context staging`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if cmd.Flags().Changed("copies") && (o.Copies < 1 || o.Nodes != nil) {
			return cli.Usagef("--copies: must be at least 1, and can't be combined with --nodes")
		}
		if o.SkipHidden && !check {
			return cli.Usagef("--skip-hidden needs --check")
		}
		if o.Rebind != nil && check {
			return cli.Usagef("--rebind changes roles, so it can't be combined with --check")
		}
		if cmd.Flags().Changed("language") && (o.Language < lang.SafetyVersion || check) {
			return cli.Usagef("--language: must be at least %d, and can't be combined with --check; lockstep schema upgrade switches to earlier ones", lang.SafetyVersion)
		}
		o.AllowDrops, o.RefuseBreaks = drops == "allow", breaks == "refuse"
		o.OnlyCompare, o.ClusterFlags = check, clusterFlags(cmd)
		folder, err := configuration.Read(args[0])
		if err != nil {
			return err
		}
		conn.NeedsMajority(cmd)
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		stop := a.Waiting("comparing the folder with the cluster")
		plan, err := configuration.NewPlan(cmd.Context(), cl, folder, o)
		if stop(); plan == nil {
			return err
		}
		text := cli.Escaped(a.Out)
		if form != cli.FormatTable { // people still need the plan for the question, and the progress
			if text = cli.Escaped(a.Err); !cli.IsInteractive(a.Err) {
				text = io.Discard
			}
		}
		plan.Write(text)
		act := !dryRun && !check && plan.Pending() > 0
		if err == nil && act && !yes {
			err = a.Confirm(plan.Question())
		}
		if err == nil && act {
			err = plan.Apply(cmd.Context(), a, func(c *configuration.Change) { c.WriteResult(text) })
		}
		if err == nil {
			err = plan.LeftOut()
		}
		if err == nil && check {
			err = plan.Drift()
		}
		return errors.Join(err, a.ShowValue(form, plan, func(io.Writer) error { return nil }))
	})
	f := c.Flags()
	f.BoolVar(&dryRun, "dry-run", false, "show the difference, and change nothing")
	f.BoolVar(&check, "check", false, "change nothing, and exit with 1 if the cluster differs from the folder")
	f.BoolVar(&o.SkipHidden, "skip-hidden", false, "with --check: pass although the token can't compare some values")
	f.StringSliceVar(&o.Rebind, "rebind", nil, "let these `ROLES` cover what has taken the name of something renamed")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	f.Var(&drops, "drops", "what to do if a schema change drops, deletes or converts data")
	f.Var(&breaks, "breaks", "what to do if a schema change breaks callers, roles, delayed calls, consumers or readers of the feed")
	command.LiftsFlag(c, &o.AllowLifts)
	f.Uint32Var(&o.Language, "language", 0, "also switch the groups with a schema in the folder to this language `VERSION`")
	f.IntVar(&o.Copies, "copies", 0, "give new groups this many copies, whatever their files say")
	overruleFlag(c, &o.OverrulePolicy)
	f.StringSliceVar(&o.Nodes, "nodes", nil, "put new groups on these `NODES`, whatever their files say")
	return c
}

// clusterFlags returns the given flags that choose the cluster.
func clusterFlags(cmd *cobra.Command) (words []string) {
	for _, name := range []string{"context", "server"} {
		if f := cmd.Flag(name); f != nil && f.Changed {
			words = append(words, "--"+name, f.Value.String())
		}
	}
	return words
}

// consent is the value of --drops and --breaks.
type consent string

func (c *consent) Type() string   { return "allow|refuse" }
func (c *consent) String() string { return string(*c) }

func (c *consent) Set(text string) error {
	if text != "allow" && text != "refuse" {
		return errors.New("write allow or refuse")
	}
	*c = consent(text)
	return nil
}
