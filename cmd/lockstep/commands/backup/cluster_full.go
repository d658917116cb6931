package backup

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/history"
	"lockstep/router/api"
	"lockstep/router/client"
)

// fullPoll is the time between two questions about a full backup.
const fullPoll = 250 * time.Millisecond

// fullAtNodes orders a full backup from the nodes, and waits for it.
func fullAtNodes(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format) error {
	first, cl, release, err := conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	ordered, err := command.Decode[api.FullBackup](cl.OrderFullBackup(first, time.Time{}))
	if err != nil {
		return err
	}
	if !cmd.Flags().Changed("timeout") {
		conn.Timeout = cli.OperationTimeout
	}
	ctx, cancel := conn.Context(cmd)
	defer cancel()
	ctx, stop := cli.UntilSignal(ctx)
	defer stop()

	var latest atomic.Pointer[api.FullBackup]
	latest.Store(&ordered)
	erase := progress(a, func() string { return fullText(latest.Load()) })
	err = awaitFull(ctx, cl, &latest)
	erase()
	full := latest.Load()
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("stopped waiting while %s; unless that node stops, it goes on until backup.full in lockstep status -o json reaches %s",
			fullText(full), timeText(full.Since.UnixMilli()))
	} else if err != nil {
		return err
	}
	err = a.ShowValue(form, full, func(w io.Writer) error {
		t := cli.NewTable(w)
		t.Add("backup", full.Folder)
		t.Add("has", "all groups and the catalog in full, from "+timeText(full.Since.UnixMilli())+" or later")
		t.Add("written", writtenText(full.Bytes, full.Encrypted)+", by "+full.Node)
		return t.Write(w)
	})
	if err != nil {
		return err
	}
	history.NoteClusterBackup(ctx, a.Err, cl)
	return nil
}

// awaitFull updates latest until it is done. It repeats the order only for a node that has taken over,
// because each order is audited.
func awaitFull(ctx context.Context, cl *client.Client, latest *atomic.Pointer[api.FullBackup]) error {
	for last := latest.Load(); !last.Done; last = latest.Load() {
		if !cli.Pause(ctx, fullPoll) {
			return ctx.Err()
		}
		send := cl.FullBackup
		if !last.Ordered {
			send = cl.OrderFullBackup
		}
		now, err := command.Decode[api.FullBackup](send(ctx, last.Since))
		if err != nil {
			return err
		}
		latest.Store(&now)
	}
	return nil
}

func fullText(f *api.FullBackup) string {
	text := fmt.Sprintf("%s is making a full backup: %s written", f.Node, sizeText(uint64(f.Bytes)))
	if f.Error != "" {
		text += "; it retries after: " + f.Error
	}
	return cli.Plain(text)
}
