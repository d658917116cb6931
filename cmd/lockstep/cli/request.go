package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// OperationTimeout is the default --timeout of commands that move data.
const OperationTimeout = time.Hour

// Request describes a command that gets one document from the cluster and shows it.
type Request struct {
	// What returns the text of the progress line.
	What func(args []string) string
	Do   func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error)
	// Table formats the document. If it is nil, names and values are listed.
	Table func(w io.Writer, doc json.RawMessage) error
	// Written is true if Do writes the output itself. It may be nil.
	Written *bool
	// Destroys is set if the command needs confirmation.
	Destroys Preview
}

// RequestCommand adds the common flags to c and makes it run q.
func (a *App) RequestCommand(c *cobra.Command, q Request) *cobra.Command {
	var (
		conn Connection
		form Format
	)
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting(q.What(args))
		doc, err := q.Do(ctx, cl, args)
		stop()
		if err != nil || q.Written != nil && *q.Written {
			return err
		}
		return a.Show(form, doc, q.tableOf(doc))
	})
	conn.AddFlags(c)
	form.AddFlag(c)
	if q.Destroys != nil {
		a.Destroys(c, &conn, q.Destroys)
	}
	return c
}

func (q *Request) tableOf(doc json.RawMessage) func(w io.Writer) error {
	return func(w io.Writer) error {
		if q.Table != nil {
			return q.Table(w, doc)
		}
		return JSONTable(w, doc)
	}
}

// Operation describes a slow command that changes the cluster. It is safe to repeat, shows
// progress, and waits by default.
type Operation struct {
	Request
	Work func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error)
	// Progress is polled for the progress line. It may be nil.
	Progress func(ctx context.Context, cl *client.Client, args []string) string
	// Reached says after Ctrl-C how far the cluster is, and what shows that. It may be nil.
	Reached func(ctx context.Context, cl *client.Client) string
	// Before validates the command line. It may be nil.
	Before func(args []string) error
	// Gone lists the error codes that mean there is nothing left to do.
	Gone []string
}

// OperationCommand adds the common flags to c and makes it run w.
func (a *App) OperationCommand(c *cobra.Command, w Operation) *cobra.Command {
	var (
		conn Connection
		form Format
		wait bool
	)
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		if w.Before != nil {
			if err := w.Before(args); err != nil {
				return err
			}
		}
		if wait && !cmd.Flags().Changed("timeout") {
			conn.Timeout = OperationTimeout
		}
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		doc, err := a.Follow(ctx, cl, args, w, wait)
		for _, code := range w.Gone {
			if client.HasCode(err, code) {
				return a.NothingToDo(err)
			}
		}
		if err != nil {
			return err
		}
		return a.Show(form, doc, w.tableOf(doc))
	})
	conn.AddFlags(c)
	form.AddFlag(c)
	ShowOperationTimeout(c)
	c.Flags().BoolVar(&wait, "wait", true, "wait until it is done; with --wait=false it continues in the background")
	if w.Destroys != nil {
		a.Destroys(c, &conn, w.Destroys)
	}
	return c
}

// ShowOperationTimeout puts OperationTimeout into the help of a command that uses it.
func ShowOperationTimeout(c *cobra.Command) {
	c.Flags().Lookup("timeout").Usage += "; an hour by default while it waits for the work to end"
}

// NothingToDo prints a note instead of failing, so that commands can be repeated.
func (a *App) NothingToDo(why error) error {
	_, err := io.WriteString(a.Err, "lockstep: nothing to do: "+why.Error()+"\n")
	return err
}

// Follow runs the operation and shows progress. After Ctrl-C, its error says how far the cluster is.
func (a *App) Follow(ctx context.Context, cl *client.Client, args []string, w Operation, wait bool) (json.RawMessage, error) {
	interrupted, stop := untilInterrupt()
	defer stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(interrupted, cancel)()
	doc, err := a.work(ctx, cl, args, w, wait)
	if interrupted.Err() == nil {
		return doc, err
	}
	stop() // a second Ctrl-C ends the program at once
	ctx, cancel = context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	reached := "To see how far it is: lockstep status"
	if w.Reached != nil {
		reached = w.Reached(ctx, cl)
	}
	return nil, Exit(ExitInterrupted, fmt.Errorf("interrupted while %s. The cluster may go on with it: to wait for its end, run the command again.\n%s", w.What(args), reached))
}

// work repeats the request if the operation outlasts it.
func (a *App) work(ctx context.Context, cl *client.Client, args []string, w Operation, wait bool) (json.RawMessage, error) {
	stop := a.PolledProgress(ctx, w.What(args), func(ctx context.Context) string {
		if w.Progress == nil || !wait {
			return ""
		}
		return w.Progress(ctx, cl, args)
	})
	defer stop()
	var lastErr error // the server's last reason for not being done
	for {
		doc, err := w.Work(ctx, cl, args, wait)
		if lastErr != nil && errors.Is(err, context.DeadlineExceeded) {
			return nil, lastErr // more useful than the timeout
		}
		if !wait || !client.HasCode(err, "outcome_unknown") || ctx.Err() != nil {
			return doc, err
		}
		lastErr = err
	}
}

// WithClient runs f with a client, a progress line and the --timeout.
func (a *App) WithClient(conn *Connection, doing string, f func(ctx context.Context, cl *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return a.Runs(func(cmd *cobra.Command, args []string) error {
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting(doing)
		defer stop()
		return f(ctx, cl, args)
	})
}

// FixedText is a progress text that ignores the arguments.
func FixedText(text string) func([]string) string {
	return func([]string) string { return text }
}
