package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
)

const eraseHelp = `Remove from every node's disk whatever the group has deleted or overwritten until now,
and say by when. Rows that exist stay as they are, and the group keeps serving.

The erasure waits until the change feed, ids and dropped tables have had their time. That
takes about 28 hours with the default key_retention. Then each node rewrites its files.
The setting erase_every repeats it. For a deleted group, the nodes clean their files at once.

--status exits with 1 until every node has confirmed. It also lists whatever may still
have the data, such as messages, backups and forks. No erasure deletes those.`

func groupErase(a *cli.App) *cobra.Command {
	var (
		onlyStatus bool
		revision   uint64
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "erase GROUP",
		Short: "Remove deleted data from the disks of all nodes",
		Long:  eraseHelp,
		Example: `  lockstep group erase clinic
  lockstep group erase clinic --status
  lockstep group settings clinic erase_every=7d`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if cmd.Flags().Changed("revision") && (!onlyStatus || revision == 0) {
			return cli.Usagef("--revision chooses an erasure for --status: give both, and a revision from 1 on")
		}
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting("asking all nodes")
		var doc json.RawMessage
		if onlyStatus {
			doc, err = cl.Erasure(ctx, args[0], revision)
		} else {
			doc, err = cl.Erase(ctx, args[0])
		}
		stop()
		e, err := command.Decode[api.Erasure](doc, err)
		if err != nil {
			return err
		}
		if err := a.Show(form, doc, func(w io.Writer) error { return showErasure(w, &e, onlyStatus) }); err != nil {
			return err
		}
		if onlyStatus && e.Status != api.ErasureDone {
			return cli.Exit(cli.ExitRefused, nil)
		}
		return nil
	})
	c.Flags().BoolVar(&onlyStatus, "status", false, "begin nothing, and show how far the latest erasure is")
	c.Flags().Uint64Var(&revision, "revision", 0, "with --status, show the erasure that covers what this `REVISION` has deleted")
	return c
}

func showErasure(w io.Writer, e *api.Erasure, withNodes bool) error {
	group := cli.Plain(e.Group)
	switch {
	case e.Status == api.ErasureNone:
		fmt.Fprintf(w, "There is no such erasure. To begin one, run: lockstep group erase %s\n", group)
	case e.Deleted && e.Status == api.ErasureDone:
		fmt.Fprintf(w, "The deleted group %s is erased. All nodes had confirmed at %s.\n", group, e.Finished.Format(time.RFC3339))
	case e.Deleted:
		fmt.Fprintf(w, "The nodes erase the deleted group %s, by %s.\n", group, e.Due.Format(time.RFC3339))
	case e.Status == api.ErasureDone:
		fmt.Fprintf(w, "%s has erased what was deleted up to revision %d. All nodes had confirmed at %s.\n", group, e.Revision, e.Finished.Format(time.RFC3339))
	default:
		fmt.Fprintf(w, "%s erases what was deleted up to revision %d, by %s.\n", group, e.Revision, e.Due.Format(time.RFC3339))
	}
	if !e.Next.IsZero() {
		fmt.Fprintf(w, "Otherwise erase_every begins one from %s on, once the group has had a write.\n", e.Next.Format(time.RFC3339))
	}
	if e.Overdue {
		fmt.Fprintln(w, "That is overdue.")
	}
	if len(e.WaitsFor) > 0 {
		fmt.Fprintf(w, "It waits for %s.\n", cli.Plain(strings.Join(e.WaitsFor, ", ")))
	}
	if e.Status != api.ErasureDone && e.ErasedRevision > 0 {
		fmt.Fprintf(w, "What was deleted up to revision %d is erased already.\n", e.ErasedRevision)
	}
	if e.KeepsIDHashes {
		fmt.Fprintln(w, "The hashes of committed ids stay, so that none runs twice. The setting used_ids=forget deletes them.")
	}
	if !withNodes && e.Deleted {
		fmt.Fprintf(w, "To follow it, run: lockstep group erase %s --status\n", group)
	} else if !withNodes {
		fmt.Fprintf(w, "To follow it, run: lockstep group erase %s --status --revision %d\n", group, e.Revision)
	} else if err := showErasingNodes(w, e); err != nil {
		return err
	}
	return showRemains(w, e.Remains)
}

func showErasingNodes(w io.Writer, e *api.Erasure) error {
	if len(e.Nodes) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "NODE", "STATUS", "DETAIL")
	for _, n := range e.Nodes {
		status := "not confirmed"
		if n.Confirmed {
			status = "done"
		}
		t.Add(n.Node, status, n.Detail)
	}
	return t.Write(w)
}

func showRemains(w io.Writer, all []api.Remainder) error {
	if len(all) == 0 {
		return nil
	}
	fmt.Fprint(w, "\nThese may still have the data. Remove them or let them end, and then erase again:\n")
	t := cli.NewTable(w, "KIND", "NAME", "NODE", "COUNT", "UNTIL", "DO")
	for _, r := range all {
		var count, until string
		if r.Count > 0 {
			count = strconv.FormatInt(r.Count, 10)
		}
		if !r.Until.IsZero() {
			until = r.Until.Format(time.RFC3339)
		}
		if r.Never {
			until = "never"
		}
		t.Add(r.Kind, r.Name, r.Node, count, until, r.Do)
	}
	return t.Write(w)
}
