package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/settings"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

func backupCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("backup", "List and verify backups, and create an encryption key", backupList(a), backupCut(a), backupVerify(a), backupKey(a))
}

func backupList(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "list [GROUP]",
		Short: "List backups, including those of deleted groups",
		Args:  cobra.MaximumNArgs(1),
	}, cli.Request{
		What: cli.FixedText("asking the nodes for their backups"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Backups(ctx, strings.Join(args, ""))
		},
		Table: command.Table(backupTable),
	})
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
	if err := t.Write(w); err != nil {
		return err
	}
	if others > 0 {
		fmt.Fprintf(w, "Files of other clusters: %d. This cluster's have -c%s- in their names.\n", others, list.Cluster)
	}
	if unknown > 0 {
		fmt.Fprintf(w, "%s can't be attributed to a cluster. Such files are never removed automatically; remove those that you don't need.\n", cli.Counted(unknown, "file"))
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

func backupKey(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "key",
		Short: "Create a key for encrypted backups",
		Long: `Create an age key (age-encryption.org) and write it to standard output. The secret key
decrypts backups. The comment contains the public key for the setting backup.recipients.
Keep the secret key in two places, away from the nodes: backups can't be read without
it.`,
		Example: `  lockstep backup key --out backup.key
  lockstep backup verify bank.lockstep --identity backup.key`,
		Args: cobra.NoArgs,
		RunE: a.Runs(func(*cobra.Command, []string) error {
			secret, public, err := backups.NewKey()
			if err == nil {
				_, err = fmt.Fprintf(a.Out, "# public key, for backup.recipients: %s\n%s\n", public, secret)
			}
			return err
		}),
	}
	return a.Secret(c, outfile.CreateNew) // overwriting a key would make its backups unreadable
}

// backupFlags are the flags for reading backups, which may be encrypted or in a bucket.
type backupFlags struct {
	identity, config string
	recipients       []string
}

func (r *backupFlags) flags(c *cobra.Command) {
	c.Flags().StringVar(&r.identity, "identity", "", "the `FILE` with the key of encrypted backups, or LOCKSTEP_BACKUP_IDENTITY")
	c.Flags().StringVar(&r.config, "config", "", "read a bucket with the backup.* settings of this node configuration `FILE`")
}

// find locates the named files in folders or buckets.
func (r *backupFlags) find(ctx context.Context, names ...string) ([]*backups.File, error) {
	cfg, err := settings.ForBackups(r.config)
	if err != nil {
		return nil, err
	}
	r.identity = cmp.Or(r.identity, cfg.Node.BackupIdentity)
	files, err := backups.Files(ctx, cfg.Node.BackupServer, r.identity, names...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cli.Usagef("%w", err)
	}
	return files, err
}

// place opens a folder or a bucket. done removes what was staged for the bucket.
func (r *backupFlags) place(name string) (place *backups.Store, done func(), err error) {
	cfg, err := settings.ForBackups(r.config)
	if err != nil {
		return nil, nil, err
	}
	if r.recipients == nil {
		r.recipients = cfg.Node.BackupRecipients
	}
	writer := rand.Text() // several commands may write to one folder
	spool := filepath.Join(os.TempDir(), "lockstep-backup-"+writer)
	place, err = backups.New(backups.Config{
		Place: name, Spool: spool, Node: writer, Server: cfg.Node.BackupServer, Recipients: r.recipients, Identity: cmp.Or(r.identity, cfg.Node.BackupIdentity),
	})
	if err != nil {
		return nil, nil, cli.Usagef("%w", err)
	}
	return place, func() { _ = system.RemoveAll(spool) }, nil
}

func closeAll(files []*backups.File) {
	for _, f := range files {
		f.Close()
	}
}
