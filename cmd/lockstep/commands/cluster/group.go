package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

func groupCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("group", "Create, list, repair and delete redundancy groups",
		groupCreate(a), groupList(a), groupGet(a), groupDelete(a), groupTrust(a), groupSkip(a), groupRecover(a),
		salvageCommand(a), groupRepair(a), groupHandover(a), groupRelease(a), groupSettings(a), groupLabel(a), groupErase(a), groupFor(a))
}

func groupCreate(a *cli.App) *cobra.Command {
	var (
		group  client.Group
		labels []string
	)
	c := &cobra.Command{
		Use:   "create NAME (--nodes NODE,… | --copies N)",
		Short: "Create a group and wait until its copies are in place",
		Example: `  lockstep group create orders --nodes n1,n2,n3
  lockstep group create orders --copies 3`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(_ *cobra.Command, args []string) error {
			group.Name = args[0]
			if (len(group.Nodes) == 0) == (group.Copies == 0) {
				return cli.Usagef("give either --nodes or --copies")
			}
			if group.Copies < 0 {
				return cli.Usagef("--copies: must be at least 1")
			}
			var err error
			if group.Labels, err = cli.ParsePairs(labels); err != nil {
				return cli.Usagef("--label: %w", err)
			}
			return nil
		},
	}
	c.Flags().StringSliceVar(&group.Nodes, "nodes", nil, "the `NODES` on which its copies start")
	c.Flags().IntVar(&group.Copies, "copies", 0, "number of copies, on nodes that Lockstep chooses")
	overruleFlag(c, &group.OverrulePolicy)
	c.Flags().StringSliceVar(&labels, "label", nil, "a label, `NAME=VALUE`; repeat for more")
	return a.RequestCommand(c, cli.Request{
		What: func(args []string) string { return "creating the group " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.CreateGroup(ctx, group)
		},
		Table: oneGroup,
	})
}

func groupList(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "list",
		Short: "List the groups",
		Args:  cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("asking for the groups"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Groups(ctx)
		},
		Table: groupTable,
	})
}

func groupGet(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "get GROUP",
		Short: "Show one group and its copies",
		Args:  cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "asking for the group " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Group(ctx, args[0])
		},
		Table: oneGroup,
	})
}

func groupDelete(a *cli.App) *cobra.Command {
	var allowsDrops, refusesDrops bool
	var shown *api.Dropping // the loss that a person has accepted
	c := a.OperationCommand(&cobra.Command{
		Use:   "delete GROUP --yes",
		Short: "Delete a group with all its data",
		Long: `Delete a group and permanently wipe all its copies. Nodes that are down wipe theirs when
they return. The group's tasks are deleted. The name can be reused.

The group's last writes reach the backup first, and further ones wait meanwhile. If they
can't, the command says what would be lost, and needs --drops=allow. The backups stay until
backup.max_age has passed, if that is set, or until lockstep backup purge.

On a terminal it asks for the group's name; in a script give --yes.`,
		Args: cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{
			What: func(args []string) string { return "deleting the group " + args[0] },
			Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
				return &cli.Destruction{Does: "deletes all data of " + args[0], Name: args[0], NeedsYes: true}
			},
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			switch {
			case allowsDrops:
				return cl.DeleteGroupWithoutBackup(ctx, args[0], wait)
			case shown != nil:
				return cl.DeleteGroupLosingUpTo(ctx, args[0], shown.Revision, wait)
			}
			return cl.DeleteGroup(ctx, args[0], wait)
		},
		Gone: []string{"unknown_group"},
	})
	c.Flags().Var(cli.ConsentFlag{Allow: &allowsDrops, Refuse: &refusesDrops}, "drops", "what to do if the backup can't get the group's last writes")
	run := c.RunE
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		p, isProblem := errors.AsType[*client.Problem](err)
		if !isProblem || p.Code != "drops_data" || refusesDrops || !a.HasPerson() {
			return err
		}
		var refusal struct{ Dropping api.Dropping }
		if json.Unmarshal(p.Raw, &refusal) != nil {
			return err
		}
		loss := &cli.Destruction{Does: "deletes writes that are in no backup", Parts: []string{cli.Plain(p.Detail)}, Name: args[0]}
		if err := cmp.Or(a.Confirm(loss), cmd.Flags().Set("yes", "true")); err != nil {
			return err
		}
		shown = &refusal.Dropping
		return run(cmd, args)
	})
	return c
}

// oneGroup shows a group and its replicas.
func oneGroup(w io.Writer, doc json.RawMessage) error {
	var g struct {
		client.GroupStatus                   // unlike api.GroupStatus, it knows that older nodes omit tolerates
		Labels             map[string]string `json:"labels"`
		Recoveries         []api.Recovered   `json:"recoveries"`
	}
	if err := cli.DecodeAnswer(doc, &g); err != nil {
		return err
	}
	t := cli.NewTable(w, "GROUP", "PRIMARY", "REVISION", "COPIES", "TOLERATES", "DURABILITY", "LABELS")
	t.Add(g.Name, g.Primary, g.Revision, dataReplicas(g.Partitions), tolerates(g.Tolerates), g.Durability, joinPairs(g.Labels))
	if err := t.Write(w); err != nil || len(g.Partitions) == 0 {
		return err
	}
	fmt.Fprintln(w)
	if err := partitionTable(w, partitionsAnswer{g.Partitions}); err != nil {
		return err
	}
	if err := writePins(w, []client.GroupStatus{g.GroupStatus}); err != nil || len(g.Recoveries) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t = cli.NewTable(w, "RECOVERED", "BY", "FROM THE COPY ON", "AT REVISION", "MAY BE LOST")
	for _, r := range g.Recoveries {
		var lost []string
		for _, l := range r.MayBeLost {
			lost = append(lost, fmt.Sprintf("%d to %d of %s", l.From, l.To, l.Node))
		}
		from := r.Node
		if r.Backup != "" {
			from = r.Backup + " by " + r.Node
		}
		t.Add(r.Time.Format(time.RFC3339), r.By, from, r.Revision, strings.Join(lost, ", "))
	}
	return t.Write(w)
}

// dataReplicas counts the replicas that have data, which excludes witnesses.
func dataReplicas(list []client.PartitionStatus) (replicas int) {
	for _, p := range list {
		if p.Kind != "witness" {
			replicas++
		}
	}
	return replicas
}

// joinPairs writes what cli.ParsePairs reads.
func joinPairs(pairs map[string]string) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		list = append(list, name+"="+pairs[name])
	}
	return strings.Join(list, ",")
}

func groupTable(w io.Writer, doc json.RawMessage) error {
	var list struct {
		Groups []client.GroupStatus `json:"groups"`
	}
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return err
	}
	t := cli.NewTable(w, "GROUP", "PRIMARY", "REVISION", "COPIES")
	for _, g := range list.Groups {
		var replicas []string
		for _, p := range g.Partitions {
			name := p.Node
			if p.Kind == "witness" || p.Kind == "standby" {
				name += " (" + p.Kind + ")"
			}
			replicas = append(replicas, name)
		}
		t.Add(g.Name, g.Primary, g.Revision, strings.Join(replicas, ", "))
	}
	return t.Write(w)
}

func groupSettings(a *cli.App) *cobra.Command {
	return command.Remote(a, &cobra.Command{
		Use:   "settings GROUP [KEY=VALUE]...",
		Short: "Show a group's settings, or change some of them",
		Long: `Show all settings of a group, or change those that are given and leave the rest. An
empty value resets a setting to its default. A value that is JSON (a number, a
list) is taken as it is, anything else as text.

  heartbeat, heartbeat_timeout   a node is suspect after one timeout of silence,
  heartbeat_retries              and unavailable after this many timeouts
  last_copy, replace_after       serve: witnesses replace copies that stay down
  moves, heal_after              heal: copies on silent nodes are replaced;
                                 balance: healthy ones move too; manual: none
  key_retention                  how long the outcomes of ids are kept
  used_ids                       keep (the default, not shown): a committed id stays used;
                                 forget: it may run again after key_retention
  erase_every                    how often deleted data is removed from the disks
  timers_per_second              the most delayed calls and runs of schedules
  quota                          the most data, such as 50GiB; none is the default (not shown)
  file_quota, file_folders       the space for files; quota and retention by folder
  update_windows                 when updates or heavy queries are refused`,
		Example: `  lockstep group settings bank
  lockstep group settings bank heartbeat=50ms heartbeat_retries=5 key_retention=7d
  lockstep group settings bank moves=heal heal_after=10m
  lockstep group settings bank file_quota=10GiB 'file_folders={"logs": {"quota": "1GiB", "retain": "30d"}}'
  lockstep group settings bank 'update_windows=[{"deny": "updates", "days": "sun", "from": "02:00", "to": "04:00"}]'`,
		Args: cobra.MinimumNArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		change, err := settingsOf(args[1:])
		if err != nil {
			return err
		}
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting("asking " + cl.Servers()[0])
		var doc json.RawMessage
		if change == nil {
			doc, err = cl.GroupSettings(ctx, args[0])
		} else {
			doc, err = cl.PutGroupSettings(ctx, args[0], change)
		}
		stop()
		if err != nil {
			return err
		}
		return a.Show(form, doc, func(w io.Writer) error { return cli.JSONTable(w, doc) })
	})
}

// settingsOf converts arguments to a change of settings, or nil if there are none.
func settingsOf(args []string) (json.RawMessage, error) {
	if len(args) == 0 {
		return nil, nil
	}
	change := map[string]any{}
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok || key == "" {
			return nil, cli.Usagef("%q: write KEY=VALUE", arg)
		}
		switch {
		case value == "":
			change[key] = nil
		case json.Valid([]byte(value)):
			change[key] = json.RawMessage(value)
		default:
			change[key] = value
		}
	}
	return json.Marshal(change)
}
