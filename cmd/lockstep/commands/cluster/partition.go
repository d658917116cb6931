package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

func partitionCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("partition", "List, add, move and remove the copies of groups",
		partitionList(a), partitionAdd(a), partitionPromote(a), partitionDemote(a), partitionRemove(a), partitionMove(a), partitionMoves(a))
}

func partitionList(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "list GROUP",
		Short: "List a group's copies",
		Args:  cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "asking for the copies of " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Partitions(ctx, args[0])
		},
		Table: command.Table(partitionTable),
	})
}

type partitionsAnswer struct {
	Partitions []client.PartitionStatus `json:"partitions"`
}

func partitionTable(w io.Writer, list partitionsAnswer) error {
	t := cli.NewTable(w, "NODE", "ROLE", "STATUS", "REVISION", "LAG", "NOTE")
	for _, p := range list.Partitions {
		t.Add(p.Node, p.Role, p.Status, p.Revision, p.Lag, partitionNote(&p))
	}
	return t.Write(w)
}

func partitionNote(p *client.PartitionStatus) string {
	switch {
	case p.Leaving:
		return "is being removed"
	case p.Replaces != "":
		return "takes the place of the one on " + p.Replaces
	case p.Kind == api.KindStandby && p.Role != api.KindStandby && p.Reason == "":
		return "becomes a standby"
	}
	return p.Reason
}

// replicaProgress describes the progress of a replica that joins or leaves. args are GROUP NODE.
func replicaProgress(ctx context.Context, cl *client.Client, args []string) string {
	group, node := args[0], args[1]
	p, err := cl.Partition(ctx, group, node)
	switch {
	case err != nil:
		return ""
	case p.Status == "unavailable":
		return "waiting for " + node + ", which is away or has not opened the copy"
	case p.Progress != nil && p.Progress.Revision == 0 && p.Progress.ReceivedBytes > 0:
		return fmt.Sprintf("received %d MiB of the group's state", p.Progress.ReceivedBytes>>20)
	case p.Progress != nil && p.Progress.Of > 0:
		return fmt.Sprintf("revision %d of %d (%d%%)", p.Progress.Revision, p.Progress.Of, 100*p.Progress.Revision/p.Progress.Of)
	case p.Leaving:
		return "leaving the group"
	}
	return p.Role
}

func partitionAdd(a *cli.App) *cobra.Command {
	var noVote, overrule bool
	c := a.OperationCommand(&cobra.Command{
		Use:   "add GROUP NODE",
		Short: "Add a copy of a group to a node",
		Long: `Add a copy of a group to a node while the group keeps working. The copy receives the
group's state and starts voting once it has caught up.

With --no-vote it becomes a standby. It serves reads, and never delays a commit.`,
		Example: `  lockstep partition add orders n4
  lockstep partition add orders n5 --no-vote`,
		Args: cobra.ExactArgs(2),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "adding a copy of " + args[0] + " on " + args[1] }},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			p := client.Partition{Node: args[1], OverrulePolicy: overrule}
			if noVote {
				p.Kind = api.KindStandby
			}
			return cl.AddPartition(ctx, args[0], p, wait)
		},
		Progress: replicaProgress,
	})
	c.Flags().BoolVar(&noVote, "no-vote", false, "add a standby, which never votes")
	overruleFlag(c, &overrule)
	return c
}

func partitionPromote(a *cli.App) *cobra.Command {
	return kindCommand(a, api.KindData, "promoting", &cobra.Command{
		Use:     "promote GROUP NODE",
		Short:   "Give a standby copy a vote",
		Long:    "Give a standby copy a vote, as soon as it has caught up. It can then become primary.",
		Example: "  lockstep partition promote orders n4",
	})
}

func partitionDemote(a *cli.App) *cobra.Command {
	return kindCommand(a, api.KindStandby, "demoting", &cobra.Command{
		Use:   "demote GROUP NODE",
		Short: "Take a copy's vote, and keep it as a standby",
		Long: `Take a copy's vote, and keep it as a standby. The primary and tasks move away first. The
copy keeps its data. Other nodes answer for it until that has matched a voter's. If it
differs, or before format 8, the copy receives the group's whole state again.
The command refuses if the group would lose its reachable majority or its last vote.`,
		Example: "  lockstep partition demote orders n3",
	})
}

// kindCommand completes a command that changes a copy's kind.
func kindCommand(a *cli.App, kind, doing string, c *cobra.Command) *cobra.Command {
	c.Args = cobra.ExactArgs(2)
	return a.OperationCommand(c, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return doing + " the copy of " + args[0] + " on " + args[1] }},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return cl.SetPartitionKind(ctx, args[0], args[1], kind, wait)
		},
		Progress: replicaProgress,
	})
}

func partitionRemove(a *cli.App) *cobra.Command {
	return a.OperationCommand(&cobra.Command{
		Use:   "remove GROUP NODE",
		Short: "Remove a node's copy from its group and wipe it",
		Long: `Remove a node's copy from its group and wipe its data. The command refuses if the group
would lose its reachable majority or its last copy.`,
		Example: "  lockstep partition remove orders n2",
		Args:    cobra.ExactArgs(2),
	}, cli.Operation{
		Request: cli.Request{
			What: func(args []string) string { return "removing the copy of " + args[0] + " on " + args[1] },
			Destroys: func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
				p, err := cl.Partition(ctx, args[0], args[1])
				if err != nil {
					return nil
				}
				d := &cli.Destruction{
					Does: fmt.Sprintf("wipes the copy of %s on %s", args[0], args[1]), Name: args[0],
					Back: fmt.Sprintf("To get it back: lockstep partition add %s %s", args[0], args[1]),
				}
				if p.Kind == api.KindStandby {
					d.Back += " --no-vote"
				}
				return d
			},
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return cl.RemovePartition(ctx, args[0], args[1], wait)
		},
		Progress: replicaProgress,
		Gone:     []string{"not_found"},
	})
}

func partitionMove(a *cli.App) *cobra.Command {
	var node, from, to string
	var overrule bool
	var warned sync.Once // the request is repeated while the move lasts
	c := a.OperationCommand(&cobra.Command{
		Use:   "move GROUP (--from NODE --to NODE | TO_GROUP --node NODE)",
		Short: "Move a copy to another node, or a node from one group to another",
		Long: `Move a group's copy to another node. The new copy is added first. Once it votes, the old
one is removed and wiped.

With two groups, move a node from the first to the second. Its copy of the first is
wiped.`,
		Example: `  lockstep partition move orders --from n1 --to n4
  lockstep partition move orders invoices --node n3`,
		Args: cobra.RangeArgs(1, 2),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "moving a copy of " + args[0] }},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			switch {
			case len(args) == 1 && (from == "" || to == "" || node != ""):
				return nil, cli.Usagef("give --from and --to, or a second group and --node")
			case len(args) == 2 && (from != "" || to != "" || node == ""):
				return nil, cli.Usagef("with two groups give --node, and neither --from nor --to")
			}
			group, p := args[0], client.Partition{Node: to, Replaces: from, OverrulePolicy: overrule}
			if len(args) == 2 {
				group, p = args[1], client.Partition{Node: node, From: args[0], OverrulePolicy: overrule}
			}
			if len(args) == 1 && !overrule {
				warned.Do(func() { warnIfBalanced(ctx, a, cl, group) })
			}
			return cl.AddPartition(ctx, group, p, wait)
		},
		Progress: func(ctx context.Context, cl *client.Client, args []string) string {
			if len(args) == 2 {
				return replicaProgress(ctx, cl, []string{args[1], node})
			}
			return replicaProgress(ctx, cl, []string{args[0], to})
		},
	})
	c.Flags().StringVar(&from, "from", "", "the `NODE` that the copy is on")
	c.Flags().StringVar(&to, "to", "", "the `NODE` that it goes to")
	c.Flags().StringVar(&node, "node", "", "the `NODE` that leaves the first group and joins the second")
	overruleFlag(c, &overrule)
	return c
}
