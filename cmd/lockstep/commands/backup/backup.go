package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/settings"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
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
		Table: backupTable,
	})
}

func backupTable(w io.Writer, doc json.RawMessage) error {
	var list api.BackupList
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return err
	}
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

func backupVerify(a *cli.App) *cobra.Command {
	var f replayFlags
	quick := false
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup's checksums and digests",
		Long: `Verify a backup on this machine, without a node. The command checks every checksum, then
executes the backup as a restore would and compares every digest. --quick checks only
the checksums.

Exit codes: 0 intact, 1 damaged, 2 wrong usage.`,
		Args: cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if !quick {
				return replayFile(a, cmd, args[0], &f)
			}
			return verifyQuickly(cmd.Context(), a, &f, args[0])
		}),
	}
	f.form.AddFlag(c)
	f.from.flags(c)
	c.Flags().BoolVar(&quick, "quick", false, "check only the format and the checksums")
	c.Flags().StringVar(&f.dir, "dir", "", "`FOLDER` for temporary files, with room for the group's data (default: the system's)")
	return c
}

func verifyQuickly(ctx context.Context, a *cli.App, f *replayFlags, name string) error {
	files, err := f.from.find(ctx, name)
	if err != nil {
		return err
	}
	defer closeAll(files)
	for _, file := range files {
		s, err := checkRecording(a, file)
		if err != nil {
			return err
		}
		if err := showRecording(a, f.form, file.Name(), &s); err != nil {
			return err
		}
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
type backupFlags struct{ identity, config string }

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
	if r.identity == "" {
		r.identity = cfg.Node.BackupIdentity
	}
	files, err := backups.Files(ctx, cfg.Node.BackupServer, r.identity, names...)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cli.Usagef("%w", err)
	}
	return files, err
}

func closeAll(files []*backups.File) {
	for _, f := range files {
		f.Close()
	}
}
