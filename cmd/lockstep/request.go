package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// operationTimeout is the default --timeout of commands that move data.
const operationTimeout = time.Hour

// request describes a command that gets one document from the cluster and shows it.
type request struct {
	// what returns the text of the progress line.
	what func(args []string) string
	do   func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error)
	// table formats the document. If it is nil, names and values are listed.
	table func(w io.Writer, doc json.RawMessage) error
	// written is true if do writes the output itself. It may be nil.
	written *bool
	// destroys is set if the command needs confirmation.
	destroys previewFunc
}

// requestCommand adds the common flags to c and makes it run q.
func (a *app) requestCommand(c *cobra.Command, q request) *cobra.Command {
	var (
		conn connection
		form format
	)
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		conn.needsMajority(cmd)
		ctx, cl, release, err := conn.open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.waiting(q.what(args))
		doc, err := q.do(ctx, cl, args)
		stop()
		if err != nil || q.written != nil && *q.written {
			return err
		}
		return a.show(form, doc, q.tableOf(doc))
	})
	conn.flags(c)
	form.flag(c)
	if q.destroys != nil {
		a.destroys(c, &conn, q.destroys)
	}
	return c
}

func (q *request) tableOf(doc json.RawMessage) func(w io.Writer) error {
	return func(w io.Writer) error {
		if q.table != nil {
			return q.table(w, doc)
		}
		return jsonTable(w, doc)
	}
}

// operation describes a slow command that changes the cluster. It is safe to repeat, shows
// progress, and waits by default.
type operation struct {
	request
	work func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error)
	// progress is polled for the progress line. It may be nil.
	progress func(ctx context.Context, cl *client.Client, args []string) string
	// before validates the command line. It may be nil.
	before func(args []string) error
	// gone lists the error codes that mean there is nothing left to do.
	gone []string
}

// operationCommand adds the common flags to c and makes it run w.
func (a *app) operationCommand(c *cobra.Command, w operation) *cobra.Command {
	var (
		conn connection
		form format
		wait bool
	)
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		if w.before != nil {
			if err := w.before(args); err != nil {
				return err
			}
		}
		if wait && !cmd.Flags().Changed("timeout") {
			conn.timeout = operationTimeout
		}
		conn.needsMajority(cmd)
		ctx, cl, release, err := conn.open(cmd)
		if err != nil {
			return err
		}
		defer release()
		doc, err := a.follow(ctx, cl, args, w, wait)
		for _, code := range w.gone {
			if client.HasCode(err, code) {
				return a.nothingToDo(err)
			}
		}
		if err != nil {
			return err
		}
		return a.show(form, doc, w.tableOf(doc))
	})
	conn.flags(c)
	form.flag(c)
	c.Flags().BoolVar(&wait, "wait", true, "wait until it is done; with --wait=false it continues in the background")
	if w.destroys != nil {
		a.destroys(c, &conn, w.destroys)
	}
	return c
}

// nothingToDo prints a note instead of failing, so that commands can be repeated.
func (a *app) nothingToDo(why error) error {
	_, err := io.WriteString(a.err, "lockstep: nothing to do: "+why.Error()+"\n")
	return err
}

// follow runs the operation and shows progress. It repeats the request if the operation outlasts
// it.
func (a *app) follow(ctx context.Context, cl *client.Client, args []string, w operation, wait bool) (json.RawMessage, error) {
	what := w.what(args)
	progress := newPolledProgress(what)
	pollCtx, end := context.WithCancel(ctx)
	defer end()
	if w.progress != nil && wait {
		go progress.poll(pollCtx, func(ctx context.Context) string { return w.progress(ctx, cl, args) })
	}
	stop := a.progress(progress.text)
	defer stop()
	var lastErr error // the server's last reason for not being done
	for {
		doc, err := w.work(ctx, cl, args, wait)
		if lastErr != nil && errors.Is(err, context.DeadlineExceeded) {
			return nil, lastErr // more useful than the timeout
		}
		if !wait || !client.HasCode(err, "outcome_unknown") || ctx.Err() != nil {
			return doc, err
		}
		lastErr = err
	}
}

// withClient runs f with a client, a progress line and the --timeout.
func (a *app) withClient(conn *connection, doing string, f func(ctx context.Context, cl *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return a.runs(func(cmd *cobra.Command, args []string) error {
		conn.needsMajority(cmd)
		ctx, cl, release, err := conn.open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.waiting(doing)
		defer stop()
		return f(ctx, cl, args)
	})
}

// fixedText is a progress text that ignores the arguments.
func fixedText(text string) func([]string) string {
	return func([]string) string { return text }
}
