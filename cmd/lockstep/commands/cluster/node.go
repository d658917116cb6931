package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

func nodeCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("node", "List, drain, remove and replace nodes; join tokens",
		nodeList(a), nodeGet(a), nodeDrain(a), nodeUndrain(a), nodeRemove(a), nodeReplace(a), nodeSet(a), joinTokenCommand(a))
}

func nodeList(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "list",
		Short: "List the nodes of the cluster",
		Args:  cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("asking for the nodes"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Nodes(ctx)
		},
		Table: nodeTable,
	})
}

func nodeGet(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "get NODE",
		Short: "Show one node",
		Args:  cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "asking for node " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Node(ctx, args[0])
		},
	})
}

func nodeTable(w io.Writer, doc json.RawMessage) error {
	var list struct {
		Nodes []client.NodeDetail `json:"nodes"`
	}
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return err
	}
	t := cli.NewTable(w, "NODE", "STATUS", "HTTP", "VERSION", "CATALOG", "PRIMARY OF", "COPIES OF", "LABELS", "NOTE")
	for _, n := range list.Nodes {
		t.Add(n.Name, n.Status, n.HTTP, n.Version, n.Catalog, strings.Join(n.Primaries, " "), strings.Join(n.Partitions, " "), joinPairs(n.Labels), nodeNote(&n))
	}
	return t.Write(w)
}

func nodeNote(n *client.NodeDetail) string {
	var notes []string
	switch {
	case n.Removing && n.Successor != "":
		notes = append(notes, "is being replaced by "+n.Successor)
	case n.Removing:
		notes = append(notes, "is being removed")
	case n.Evacuating:
		notes = append(notes, "its copies go to other nodes")
	}
	if n.Dedicated != "" {
		notes = append(notes, "kept for "+n.Dedicated)
	}
	return strings.Join(append(notes, n.Blocked...), "; ")
}

func oneNode(w io.Writer, doc json.RawMessage) error {
	return nodeTable(w, json.RawMessage(`{"nodes": [`+string(doc)+`]}`))
}

// drainProgress describes what remains on a draining node.
func drainProgress(ctx context.Context, cl *client.Client, args []string) string {
	n, err := command.Decode[client.NodeDetail](cl.Node(ctx, args[0]))
	if err != nil {
		return ""
	}
	text := fmt.Sprintf("primary of %d groups, copies of %d", len(n.Primaries), len(n.Partitions))
	for _, group := range n.Partitions {
		if on := replacementProgress(ctx, cl, group, args[0]); on != "" {
			text += "; " + group + " to " + on
		}
	}
	if len(n.Blocked) > 0 {
		text += "; " + strings.Join(n.Blocked, "; ")
	}
	return text
}

// replacementProgress describes the progress of the replica that replaces a node's replica.
func replacementProgress(ctx context.Context, cl *client.Client, group, name string) string {
	list, err := command.Decode[partitionsAnswer](cl.Partitions(ctx, group))
	if err != nil {
		return ""
	}
	for _, p := range list.Partitions {
		if p.Replaces == name && p.Progress != nil {
			return fmt.Sprintf("%s: revision %d of %d", p.Node, p.Progress.Revision, p.Progress.Of)
		}
	}
	return ""
}

func nodeDrain(a *cli.App) *cobra.Command {
	var partitions bool
	c := a.OperationCommand(&cobra.Command{
		Use:   "drain NODE",
		Short: "Take a node out of service, for maintenance",
		Long: `Take a node out of service. Its primaries and tasks move to other nodes, and it gets no
new ones until lockstep node undrain. Its copies stay and keep replicating, unless you
move them with --partitions.`,
		Args: cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "draining node " + args[0] }, Table: oneNode},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return cl.DrainNode(ctx, args[0], partitions, wait)
		},
		Progress: drainProgress,
	})
	c.Flags().BoolVar(&partitions, "partitions", false, "move its copies to other nodes as well")
	return c
}

func nodeUndrain(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "undrain NODE",
		Short: "Return a node to service",
		Long:  "Return a node to service. A running drain, removal or replacement stops without being undone.",
		Args:  cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "undraining node " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.UndrainNode(ctx, args[0])
		},
		Table: oneNode,
	})
}

func nodeRemove(a *cli.App) *cobra.Command {
	var force bool
	c := a.OperationCommand(&cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster permanently",
		Long: `Remove a drained or dead node permanently. Removing a node in use needs --force. The
copies of groups that heal first move to other nodes, if any fit and --force isn't given.
Other groups keep one copy fewer. A copy waits while moves are paused, for room on a disk,
or for a node that keeps its zones. The command then says what to do.

The command always refuses if a group or the catalog would lose its majority or its last
copy. No node can run with its data folder again. If that may have transactions that a
recovery or failover has lost, keep it: "lockstep group salvage --data" reads it.`,
		Args: cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "removing node " + args[0] }, Table: oneNode, Destroys: nodeLost(&force)},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return cl.RemoveNode(ctx, args[0], force, wait)
		},
		Progress: drainProgress,
		Gone:     []string{"not_found"},
	})
	c.Flags().BoolVar(&force, "force", false, "remove it even if it is running, and move no copies; its groups lose them")
	return c
}

// nodeLost previews the removal of a node.
func nodeLost(force *bool) cli.Preview {
	return func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		n, err := command.Decode[client.NodeDetail](cl.Node(ctx, args[0]))
		if err != nil || !*force && n.Status != "unavailable" && len(n.Partitions) > 0 { // the server will refuse
			return nil
		}
		d := &cli.Destruction{Does: "takes node " + n.Name + " out of the cluster", Name: n.Name}
		d.Back = "To get it back, start it with an empty data folder, as a new node. " +
			"Keep its old folder if it has missed a recovery or failover: lockstep group salvage --data FOLDER reads what only it has."
		for _, group := range n.Partitions {
			d.Parts = append(d.Parts, "its copy of "+group)
		}
		if !*force && len(n.Partitions) > 0 {
			d.Back += " Copies of groups that heal first move to other nodes, if any fit."
		}
		return d
	}
}

func nodeReplace(a *cli.App) *cobra.Command {
	var with string
	c := a.OperationCommand(&cobra.Command{
		Use:     "replace NODE --with NODE",
		Short:   "Move all copies of a node to another, then remove it",
		Example: "  lockstep node replace n2 --with n6",
		Args:    cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "replacing node " + args[0] }, Table: oneNode},
		Before: func([]string) error {
			if with == "" {
				return cli.Usagef("--with: name the node that takes its place")
			}
			return nil
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			doc, err := cl.ReplaceNode(ctx, args[0], with, wait)
			if client.HasCode(err, "not_found") {
				// The node was already replaced, unless it is the successor that is missing.
				if _, missing := cl.Node(ctx, with); missing != nil {
					return nil, cli.Exit(cli.ExitRefused, errors.New(err.Error()))
				}
			}
			return doc, err
		},
		Progress: drainProgress,
		Gone:     []string{"not_found"},
	})
	c.Flags().StringVar(&with, "with", "", "the `NODE` that takes its place; it must have joined the cluster")
	return c
}

func nodeSet(a *cli.App) *cobra.Command {
	var (
		dedicated string
		labels    []string
		c         *cobra.Command
	)
	c = a.RequestCommand(&cobra.Command{
		Use:   "set NODE [--dedicated GROUP] [--label NAME=VALUE]",
		Short: "Dedicate a node to one group, or label it",
		Long: `Dedicate a node to one group, so that no other group has a copy on it; '' undoes that.
Or set labels, which override those in its configuration. NAME= sets an empty label, and
NAME- removes one.`,
		Example: `  lockstep node set n5 --dedicated orders
  lockstep node set n5 --label zone=eu-1`,
		Args: cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "setting node " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			change := client.NodeChange{}
			if c.Flags().Changed("dedicated") {
				change.Dedicated = &dedicated
			}
			var err error
			if change.Labels, err = labelChanges(labels); err != nil {
				return nil, cli.Usagef("--label: %w", err)
			}
			if change.Dedicated == nil && len(change.Labels) == 0 {
				return nil, cli.Usagef("give --dedicated or --label")
			}
			return cl.SetNode(ctx, args[0], change)
		},
		Table: func(w io.Writer, doc json.RawMessage) error {
			return errors.Join(oneNode(w, doc), showMisplaced(w, doc), showRelabelling(w, doc, labels))
		},
	})
	c.Flags().StringVar(&dedicated, "dedicated", "", "the only `GROUP` that may have a copy on it")
	c.Flags().StringSliceVar(&labels, "label", nil, "a label, `NAME=VALUE`, or NAME-; repeat for more")
	return c
}

// showRelabelling prints the groups that a node may now store, and the labels that it has although they were to be removed.
func showRelabelling(w io.Writer, doc json.RawMessage, changes []string) error {
	var n api.NodeDetail
	if err := cli.DecodeAnswer(doc, &n); err != nil {
		return err
	}
	if n.Admitted != nil {
		fmt.Fprintln(w, "  admitted:", cli.Plain(n.Name+" may now store "+strings.Join(n.Admitted, ", ")+", which a policy kept from it"))
	}
	for _, change := range changes {
		name, removes := strings.CutSuffix(change, "-")
		if value, stays := n.Labels[name]; removes && stays {
			fmt.Fprintln(w, "  kept:", cli.Plain(name+"="+value), "is in the node's configuration; remove it there, and restart the node")
		}
	}
	return nil
}

// labelChanges reads NAME=VALUE and NAME-.
func labelChanges(list []string) (map[string]*string, error) {
	changes := map[string]*string{}
	for _, text := range list {
		if name, away := strings.CutSuffix(text, "-"); away && name != "" && !strings.Contains(text, "=") {
			changes[name] = nil
			continue
		}
		pairs, err := cli.ParsePairs([]string{text})
		if err != nil {
			return nil, err
		}
		for name, value := range pairs {
			changes[name] = &value
		}
	}
	return changes, nil
}
