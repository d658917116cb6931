package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func groupCommand(a *app) *cobra.Command {
	return a.parentCommand("group", "Create, list, repair and delete redundancy groups", groupCreate(a), groupList(a), groupGet(a), groupDelete(a), groupTrust(a), groupSkip(a), groupRecover(a), groupRepair(a), groupHandover(a), groupSettings(a))
}

func groupCreate(a *app) *cobra.Command {
	var (
		conn   connection
		form   format
		group  client.Group
		labels []string
	)
	c := &cobra.Command{
		Use:   "create NAME (--nodes NODE,… | --copies N)",
		Short: "Create a group and wait until its copies are in place",
		Example: `  lockstep group create orders --nodes n1,n2,n3
  lockstep group create orders --copies 3`,
		Args: cobra.ExactArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			group.Name = args[0]
			if (len(group.Nodes) == 0) == (group.Copies == 0) {
				return usagef("give either --nodes or --copies")
			}
			if group.Copies < 0 {
				return usagef("--copies: must be at least 1")
			}
			var err error
			if group.Labels, err = parsePairs(labels); err != nil {
				return usagef("--label: %w", err)
			}
			return createGroup(a, cmd, &conn, form, group)
		}),
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().StringSliceVar(&group.Nodes, "nodes", nil, "the `NODES` that hold its copies")
	c.Flags().IntVar(&group.Copies, "copies", 0, "number of copies, on nodes that Lockstep chooses")
	c.Flags().StringSliceVar(&labels, "label", nil, "a label, `NAME=VALUE`; repeat for more")
	return c
}

func createGroup(a *app, cmd *cobra.Command, conn *connection, form format, g client.Group) error {
	conn.needsMajority(cmd)
	ctx, cl, release, err := conn.open(cmd)
	if err != nil {
		return err
	}
	defer release()
	stop := a.waiting("creating the group " + g.Name)
	doc, err := cl.CreateGroup(ctx, g)
	stop()
	if err != nil {
		return err
	}
	return a.show(form, doc, func(w io.Writer) error { return oneGroup(w, doc) })
}

func groupTrust(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "trust GROUP NODE",
		Short: "Choose the correct copy if copies differ and no majority agrees",
		Long: `If a group's copies differ, the majority decides. Without a majority the group refuses
changes until you choose the correct copy. The others are then rebuilt from the one on
NODE. Their old data is kept in the folder "checks" in each node's data folder.`,
		Args: cobra.ExactArgs(2),
	}, request{
		what: func(args []string) string { return "comparing the copies of " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Trust(ctx, args[0], args[1])
		},
	})
}

func groupSkip(a *app) *cobra.Command {
	var reason string
	c := a.requestCommand(&cobra.Command{
		Use:   "skip GROUP@REVISION --reason TEXT",
		Short: "Skip a transaction that the copies can't execute",
		Long: `If a transaction hits a bug in Lockstep, its group stops: reads continue, updates are
refused (503 held), and lockstep status names it. The group resumes after an upgrade to
a fixed version. If there is none yet, this command makes all copies skip that
transaction. It is recorded as aborted with the code "skipped".`,
		Example: `  lockstep group skip bank@1043 --reason "divides by zero, fixed in the next version"`,
		Args:    cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "skipping " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			group, text, _ := strings.Cut(args[0], "@")
			revision, err := strconv.ParseUint(text, 10, 64)
			if err != nil || group == "" {
				return nil, usagef("%q names no transaction: write GROUP@REVISION, as lockstep status shows it", args[0])
			}
			if reason == "" {
				return nil, usagef("say why with --reason: it is kept with the transaction's outcome")
			}
			return cl.Skip(ctx, group, revision, reason)
		},
		table: oneGroup,
	})
	c.Flags().StringVar(&reason, "reason", "", "the reason, recorded with the outcome")
	return c
}

func groupList(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "list",
		Short: "List the groups",
		Args:  cobra.NoArgs,
	}, request{
		what: fixedText("asking for the groups"),
		do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Groups(ctx)
		},
		table: groupTable,
	})
}

func groupGet(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "get GROUP",
		Short: "Show one group and its copies",
		Args:  cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "asking for the group " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Group(ctx, args[0])
		},
		table: oneGroup,
	})
}

func groupDelete(a *app) *cobra.Command {
	return a.operationCommand(&cobra.Command{
		Use:   "delete GROUP --yes",
		Short: "Delete a group with all its data",
		Long: `Delete a group and permanently wipe all its copies. Nodes that are down wipe theirs when
they return. The group's tasks are deleted, and its backups are kept. The name can be
reused.

On a terminal it asks for the group's name; in a script give --yes.`,
		Args: cobra.ExactArgs(1),
	}, operation{
		request: request{
			what: func(args []string) string { return "deleting the group " + args[0] },
			destroys: func(_ context.Context, _ *client.Client, args []string) *destruction {
				return &destruction{does: "deletes all data of " + args[0], name: args[0], needsYes: true}
			},
		},
		work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return cl.DeleteGroup(ctx, args[0], wait)
		},
		gone: []string{"unknown_group"},
	})
}

// oneGroup shows a group and its replicas.
func oneGroup(w io.Writer, doc json.RawMessage) error {
	var g struct {
		client.GroupStatus
		Durability string            `json:"durability"`
		Labels     map[string]string `json:"labels"`
		Recoveries []struct {
			Time      time.Time              `json:"time"`
			By        string                 `json:"by"`
			Node      string                 `json:"node"`
			Revision  uint64                 `json:"revision"`
			Backup    string                 `json:"backup"`
			MayBeLost []client.LostRevisions `json:"may_be_lost"`
		} `json:"recoveries"`
	}
	if err := decodeAnswer(doc, &g); err != nil {
		return err
	}
	t := newTable(w, "GROUP", "PRIMARY", "REVISION", "COPIES", "TOLERATES", "DURABILITY", "LABELS")
	t.add(g.Name, g.Primary, g.Revision, dataReplicas(g.Partitions), tolerates(g.Tolerates), g.Durability, joinPairs(g.Labels))
	if err := t.write(w); err != nil || len(g.Partitions) == 0 {
		return err
	}
	fmt.Fprintln(w)
	if err := partitionTable(w, doc); err != nil || len(g.Recoveries) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t = newTable(w, "RECOVERED", "BY", "FROM THE COPY ON", "AT REVISION", "MAY BE LOST")
	for _, r := range g.Recoveries {
		var lost []string
		for _, l := range r.MayBeLost {
			lost = append(lost, fmt.Sprintf("%d to %d of %s", l.From, l.To, l.Node))
		}
		from := r.Node
		if r.Backup != "" {
			from = r.Backup + " by " + r.Node
		}
		t.add(r.Time.Format(time.RFC3339), r.By, from, r.Revision, strings.Join(lost, ", "))
	}
	return t.write(w)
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

// joinPairs writes what parsePairs reads.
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
	if err := decodeAnswer(doc, &list); err != nil {
		return err
	}
	t := newTable(w, "GROUP", "PRIMARY", "REVISION", "COPIES")
	for _, g := range list.Groups {
		var replicas []string
		for _, p := range g.Partitions {
			name := p.Node
			if p.Kind == "witness" {
				name += " (witness)"
			}
			replicas = append(replicas, name)
		}
		t.add(g.Name, g.Primary, g.Revision, strings.Join(replicas, ", "))
	}
	return t.write(w)
}

// parsePairs reads NAME=VALUE.
func parsePairs(list []string) (map[string]string, error) {
	pairs := map[string]string{}
	for _, text := range list {
		name, value, ok := strings.Cut(text, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, fmt.Errorf("%q: write NAME=VALUE", text)
		}
		if _, twice := pairs[name]; twice {
			return nil, fmt.Errorf("%q appears twice", name)
		}
		pairs[name] = strings.TrimSpace(value)
	}
	return pairs, nil
}
