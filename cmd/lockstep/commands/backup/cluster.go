package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/history"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/clusterbackup"
)

// ClusterCommands returns the subcommands backup, restore and resume of lockstep cluster.
func ClusterCommands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{clusterBackup(a), clusterRestore(a), clusterResume(a)}
}

func clusterBackup(a *cli.App) *cobra.Command {
	var out string
	var full bool
	var to backupFlags
	c := command.Remote(a, &cobra.Command{
		Use:   "backup [--out FOLDER] [--full]",
		Short: "Back up all groups and the catalog at one consistent point",
		Long: `Back up all groups at one consistent point, with tokens, roles, policies, tasks and
settings. Nothing pauses meanwhile. lockstep cluster restore brings it all back.

FOLDER is on this machine, or is s3://BUCKET/PREFIX. If it has an earlier backup of this
cluster, the command adds only what is new, and removes nothing.

A backup has each group's history too, such as earlier revisions with their deleted rows.
The command says how much the groups have now. Earlier points in FOLDER have more.

Nodes do the same by themselves, on a schedule or continuously: see --backup-cluster in
lockstep serve --help.

--full saves every group anew, so that the new point needs no earlier file. Without
--out, the nodes do that in their own place, and the command waits for them.`,
		Example: `  lockstep cluster backup --out vault
  lockstep cluster backup --out s3://vault/bank --recipients age1te25apz…
  lockstep cluster backup --full`,
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		switch {
		case out == "" && !full:
			return cli.Usagef("name the folder for the backup with --out FOLDER, or ask the nodes for a fresh one with --full")
		case out == "" && (to.recipients != nil || to.config != ""):
			return cli.Usagef("--recipients and --config need --out: the nodes use their own backup.* settings")
		case out == "":
			return fullAtNodes(a, cmd, conn, form)
		}
		place, done, err := to.place(out)
		if err != nil {
			return err
		}
		defer done()
		conn.NeedsMajority(cmd)
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		ctx, stop := cli.UntilSignal(cmd.Context())
		defer stop()
		source := overHTTP{cl, conn.Timeout}
		w, err := clusterbackup.Open(ctx, clusterbackup.Config{Source: source, Place: place, Node: cli.WhoAmI(), Program: cli.Version()})
		if err != nil {
			return err
		}
		defer w.Close()
		if full {
			now, err := source.Ends(ctx) // this machine's clock may differ
			if err != nil {
				return err
			}
			w.Renew(now.Time)
		}
		erase := progress(a, func() string { return "backing up the cluster: " + sizeText(uint64(w.Written.Load())) + " written" })
		p, err := w.Save(ctx)
		if erase(); ctx.Err() != nil {
			return errors.New("interrupted: the folder has no new point; repeat the command")
		} else if err != nil {
			return err
		}
		saved := struct {
			Place string `json:"place"`
			Bytes int64  `json:"bytes"`
			Note  string `json:"note,omitempty"`
			*clusterbackup.Point
		}{w.Place(), w.Written.Load(), w.Health().Note, p}
		err = a.ShowValue(form, saved, func(to io.Writer) error {
			t := cli.NewTable(to)
			t.Add("backup", saved.Place)
			t.Add("point", timeText(p.Time.UnixMilli()))
			t.Add("has", cli.Counted(len(p.Groups)-1, "group")+" and the catalog")
			t.Add("written", writtenText(saved.Bytes, place.Encrypts()))
			if saved.Note != "" {
				t.Add("note", saved.Note)
			}
			return t.Write(to)
		})
		if err != nil {
			return err
		}
		var groups []string
		for _, g := range p.Groups {
			groups = append(groups, g.Name)
		}
		history.NoteBackup(ctx, a.Err, cl, groups...)
		return nil
	})
	c.Flags().StringVar(&out, "out", "", "the `FOLDER` to write to, or s3://BUCKET/PREFIX")
	c.Flags().BoolVar(&full, "full", false, "save every group anew, as after a change of keys")
	c.Flags().StringSliceVar(&to.recipients, "recipients", nil, "public `KEYS` to encrypt for, from lockstep backup key")
	c.Flags().StringVar(&to.config, "config", "", "take the bucket's and the keys' backup.* settings from this node configuration `FILE`")
	return c
}

func writtenText(bytes int64, encrypted bool) string {
	if encrypted {
		return sizeText(uint64(bytes)) + ", encrypted"
	}
	return sizeText(uint64(bytes)) + ", not encrypted"
}

// progress shows a line on a terminal, and logs it now and then elsewhere.
func progress(a *cli.App, text func() string) (stop func()) {
	return a.LoggedProgress(text, func(line string) { fmt.Fprintln(a.Err, line) })
}

// overHTTP implements clusterbackup.Source. wait limits the time until an answer begins.
type overHTTP struct {
	client *client.Client
	wait   time.Duration
}

func (s overHTTP) Ends(ctx context.Context) (api.LogEnds, error) {
	ctx, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	return command.Decode[api.LogEnds](s.client.LogEnds(ctx))
}

func (s overHTTP) Open(ctx context.Context, group string, r api.LogRange) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	limit := time.AfterFunc(s.wait, cancel)
	body, err := s.client.ReadLog(ctx, group, r.Shard, r.After, r.To)
	limit.Stop()
	if err != nil {
		if cancel(); client.HasCode(err, "compacted") {
			err = clusterbackup.ErrCompacted
		}
		return nil, err
	}
	return cancelling{body, cancel}, nil
}

type cancelling struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (c cancelling) Close() error {
	defer c.cancel()
	return c.ReadCloser.Close()
}

func clusterResume(a *cli.App) *cobra.Command {
	var yes bool
	c := command.Remote(a, &cobra.Command{
		Use:   "resume",
		Short: "Let a restored cluster run its tasks, push, timers, mirrors and backups",
		Long: `Let a restored cluster act on the outside: start its tasks, push consumers, timers,
mirrors and backups. What was paused in the original stays paused.

The original cluster must be gone. Otherwise both send the same messages, and run the
same programs. Don't resume a rehearsal.`,
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		now, err := ask[api.ClusterRestore](cmd, conn, cl.ClusterRestore)
		if err != nil {
			return err
		}
		said := "The cluster is not paused, so nothing was done."
		if now.Status == api.Paused {
			said = "The cluster is resumed."
			warning := &cli.Destruction{
				Does: "starts tasks, push, timers, mirrors and backups, so the original cluster must be gone", Name: "resume", NeedsYes: true, Passing: true,
				Back: "The original cluster must be gone, or both will act. What it did after the backup, such as sending a message, may happen again.",
			}
			if yes {
				fmt.Fprintln(a.Err, warning.Back)
			} else if err := a.Confirm(warning); err != nil {
				return err
			}
		}
		if now, err = ask[api.ClusterRestore](cmd, conn, cl.ResumeCluster); err != nil {
			return err
		}
		return a.ShowValue(form, now, func(w io.Writer) error {
			_, err := fmt.Fprintln(w, said)
			return err
		})
	})
	c.Flags().BoolVar(&yes, "yes", false, "don't ask whether the original is gone")
	return c
}

// ask sends one request with the whole timeout, and decodes its answer.
func ask[T any](cmd *cobra.Command, conn *cli.Connection, send func(context.Context) (json.RawMessage, error)) (T, error) {
	ctx, cancel := conn.Context(cmd)
	defer cancel()
	return command.Decode[T](send(ctx))
}
