package backup

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	nodebackup "lockstep/router/node/backup"
)

// listTimeout allows for several listings of a bucket, each of which may be silent for a minute.
const listTimeout = 5 * time.Minute

func backupList(a *cli.App) *cobra.Command {
	var place string
	var from backupFlags
	c := command.Remote(a, &cobra.Command{
		Use:   "list [GROUP]",
		Short: "List backups, including those of deleted groups",
		Long: `List the backups of whole clusters with their points, and those of single groups. With
GROUP, list those that have the group, and the revision that their newest point reaches.

The command asks the nodes. With --from it reads a folder or a bucket itself, and needs
neither a cluster nor a key.`,
		Example: `  lockstep backup list bank
  lockstep backup list --from s3://vault/bank --config node.yaml`,
		Args: cobra.MaximumNArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		group := strings.Join(args, "")
		if !cmd.Flags().Changed("timeout") {
			conn.Timeout = listTimeout
		}
		switch {
		case strings.ContainsAny(group, `/\`):
			return cli.Usagef("%q is no group: name a folder or a bucket with --from", group)
		case place == "" && from.config != "":
			return cli.Usagef("--config needs --from: name the folder or the bucket to list")
		case place == "":
			return listAtNodes(a, cmd, conn, form, group)
		}
		ctx, cancel := conn.Context(cmd)
		defer cancel()
		list, err := from.list(ctx, place, group)
		if err != nil {
			return err
		}
		return a.ShowValue(form, list, func(w io.Writer) error { return backupTable(w, list) })
	})
	c.Flags().Lookup("timeout").Usage += "; five minutes by default, because a bucket may list slowly"
	c.Flags().StringVar(&place, "from", "", "list this `FOLDER` or s3://BUCKET/PREFIX, without a cluster")
	c.Flags().StringVar(&from.config, "config", "", "read a bucket with the backup.* settings of this node configuration `FILE`")
	return c
}

func listAtNodes(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, group string) error {
	conn.NeedsMajority(cmd)
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	stop := a.Waiting("asking the nodes for their backups")
	doc, err := cl.Backups(ctx, group)
	stop()
	if err != nil {
		return err
	}
	return a.Show(form, doc, func(w io.Writer) error { return command.Table(backupTable)(w, doc) })
}

// list reads a place without a node.
func (r *backupFlags) list(ctx context.Context, name, group string) (api.BackupList, error) {
	list := api.BackupList{Backups: []api.BackupStatus{}, Places: []api.BackupPlace{}}
	if !strings.HasPrefix(name, "s3://") { // a mistyped folder would look empty
		if _, err := os.Stat(name); err != nil {
			return list, cli.Usagef("--from: %w", err)
		}
	}
	place, done, err := r.place(name)
	if err != nil {
		return list, err
	}
	defer done()
	list.Clusters, err = nodebackup.ClusterFolders(ctx, place, group)
	isOfCluster := slices.ContainsFunc(list.Clusters, func(f api.ClusterFolder) bool { return f.Folder == place.Place() })
	if err != nil || isOfCluster {
		return list, err
	}
	files, err := place.List(ctx, group)
	for _, b := range files {
		list.Backups = append(list.Backups, api.BackupStatus{Backup: b, Place: place.Place()})
	}
	return list, err
}

func backupTable(w io.Writer, list api.BackupList) error {
	unknown, others := 0, 0
	t := cli.NewTable(w, "GROUP", "TIME", "SIZE", "IS", "NODE", "FILE").
		Prefer("GROUP", "TIME", "IS")
	for _, b := range list.Backups {
		is := "whole"
		if b.Log {
			is = "log"
		}
		switch b.Cluster {
		case "":
			unknown++
		case list.Cluster:
		default:
			others++
		}
		t.Add(b.Group, b.Time.Format(time.RFC3339), sizeText(uint64(b.Bytes)), is, b.Node, b.Place+"/"+b.Name)
	}
	if len(list.Clusters) > 0 {
		if err := folderTable(w, list); err != nil {
			return err
		}
	}
	if len(list.Clusters) > 0 && len(list.Backups) > 0 {
		fmt.Fprintln(w)
	}
	if len(list.Clusters) == 0 || len(list.Backups) > 0 {
		if err := t.Write(w); err != nil {
			return err
		}
	}
	if others > 0 && list.Cluster != "" {
		fmt.Fprintf(w, "Files of other clusters: %d. This cluster's have -c%s- in their names.\n", others, list.Cluster)
	}
	if unknown > 0 {
		fmt.Fprintf(w, "%s can't be attributed to a cluster. Such files are never removed automatically; remove those that you don't need.\n",
			cli.Counted(unknown, "file"))
	}
	for _, p := range list.Places {
		if p.Error != "" {
			fmt.Fprintf(w, "%s: %s\n", p.Place, p.Error)
		}
	}
	if len(list.Missing) > 0 {
		fmt.Fprintf(w, "The list lacks the backups on %s, which did not answer.\n", strings.Join(list.Missing, ", "))
	}
	return nil
}

func folderTable(w io.Writer, list api.BackupList) error {
	heads := []string{"CLUSTER BACKUP", "IS", "POINTS", "OLDEST", "NEWEST", "ENCRYPTED"}
	if slices.ContainsFunc(list.Clusters, func(f api.ClusterFolder) bool { return f.Group != nil }) {
		heads = append(heads, "REVISION")
	}
	t := cli.NewTable(w, heads...).Prefer("CLUSTER BACKUP", "NEWEST", "IS")
	for _, f := range list.Clusters {
		var is, oldest, newest, encrypted, revision string
		switch {
		case f.Current:
			is = "current"
		case f.Points == 0:
			is = "unfinished"
		case list.Cluster != "" && f.Cluster != list.Cluster:
			is = "of another cluster"
		}
		if f.Points > 0 {
			oldest, newest = timeText(f.Oldest.UnixMilli()), timeText(f.Newest.UnixMilli())
		}
		if f.Encrypted != nil {
			encrypted = map[bool]string{true: "yes", false: "no"}[*f.Encrypted]
		}
		if f.Group != nil {
			revision = fmt.Sprint(f.Group.Revision)
		}
		row := []any{f.Folder, is, f.Points, oldest, newest, encrypted, revision}
		t.Add(row[:len(heads)]...)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	for _, f := range list.Clusters {
		if f.Error != "" {
			fmt.Fprintln(w, cli.Plain(f.Folder+": "+f.Error))
		}
	}
	return nil
}
