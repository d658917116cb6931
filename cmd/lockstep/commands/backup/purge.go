package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/client"
)

func backupPurge(a *cli.App) *cobra.Command {
	c := a.OperationCommand(&cobra.Command{
		Use:   "purge GROUP --yes",
		Short: "Remove a group's past from the backup",
		Long: `Remove a group's past from all backups that this cluster has written to backup.dir. A group
that exists is saved in full first, and keeps that backup. Deleted groups with its name
leave entirely. The other groups and the cluster can still be restored, but earlier points
lack this group.

A full backup has the group's history too, so run lockstep group erase first if deleted
rows must go. That also lists the other groups with its data, such as forks, whose backups
stay. A bucket with versions keeps removed files until its rule ends them.

On a terminal it asks for the group's name; in a script give --yes.`,
		Args: cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{
			What: func(args []string) string { return "purging the backups of " + args[0] },
			Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
				does := "removes all earlier backups of " + args[0] + ", and of deleted groups with that name,"
				return &cli.Destruction{Does: does, Name: args[0], NeedsYes: true}
			},
			Table: purgeText,
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, _ bool) (json.RawMessage, error) {
			doc, err := cl.PurgeBackup(ctx, args[0])
			var p api.BackupPurge
			if err == nil && json.Unmarshal(doc, &p) == nil && len(p.Failures) > 0 {
				return nil, incompletePurge(p)
			}
			return doc, err
		},
	})
	c.Flags().Lookup("wait").Hidden = true // it always waits
	return c
}

func incompletePurge(p api.BackupPurge) error {
	done := "no backup of " + p.Group + " was found"
	if len(p.Places) > 0 {
		done = p.Group + " is purged from " + strings.Join(p.Places, ", ")
	}
	return fmt.Errorf("%s, but %s; then repeat the purge", done, strings.Join(p.Failures, "; "))
}

func purgeText(w io.Writer, doc json.RawMessage) error {
	var p api.BackupPurge
	if err := cli.DecodeAnswer(doc, &p); err != nil {
		return err
	}
	t := cli.NewTable(w)
	for _, place := range p.Places {
		t.Add("purged", place)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	left := "no file"
	if p.Exists {
		left = "only a fresh full backup"
	}
	_, err := fmt.Fprintf(w, "The nodes now find %s of %s in their backup.dir.\n"+
		"Its forks, its original and the groups that shared transactions with it keep their backups, which may have its data.\n"+
		"lockstep group erase %[2]s lists those groups; erase and purge them too.\n", left, cli.Plain(p.Group))
	return err
}
