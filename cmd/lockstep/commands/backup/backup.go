package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/settings"
	"lockstep/router/backups"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

func backupCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("backup", "List, verify and purge backups, and create an encryption key",
		backupList(a), backupCut(a), backupVerify(a), backupPurge(a), backupKey(a))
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
