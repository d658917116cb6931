package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"lockstep/router/client"
)

// destruction describes an action that the command can't undo.
type destruction struct {
	does     string   // "deletes all data of bank"
	parts    []string // the affected items, one per line
	back     string   // a sentence on how to get it back; empty: impossible
	name     string   // the user types this to confirm
	needsYes bool     // without a terminal, refuse unless --yes is given
}

// confirm asks the user to type a name, because "y" is easily typed without reading. Without a
// terminal it prints the loss and the remedy to standard error.
func (a *app) confirm(d *destruction) error {
	person := isInteractive(a.in) && isInteractive(a.err)
	if !person && d.needsYes {
		return usagef("this %s for good: give --yes to confirm", d.does)
	}
	text := "This " + d.does
	if d.back == "" {
		text += " for good"
	}
	if len(d.parts) > 0 {
		text += ":\n  " + strings.Join(d.parts, "\n  ")
	} else {
		text += "."
	}
	fmt.Fprintln(a.err, strings.TrimSuffix(text+"\n"+d.back, "\n"))
	if !person {
		return nil
	}
	fmt.Fprintf(a.err, "Type %s to continue: ", plain(d.name))
	var typed string
	if _, err := fmt.Fscanln(a.in, &typed); err != nil || typed != d.name {
		return usagef("nothing was done: %s was not typed", plain(d.name))
	}
	return nil
}

// isInteractive reports whether a stream is a terminal. /dev/null is not.
func isInteractive(stream any) bool {
	if w, ok := stream.(io.Writer); ok {
		stream = unescaped(w)
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// previewFunc returns what a command would destroy. It returns nil if there is nothing, or if the
// command will fail and report the error itself.
type previewFunc func(ctx context.Context, cl *client.Client, args []string) *destruction

// destroys makes a command ask for confirmation unless --yes is given.
func (a *app) destroys(c *cobra.Command, conn *connection, preview previewFunc) {
	var yes bool
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	do := c.RunE
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		if yes {
			return do(cmd, args)
		}
		cl, err := conn.client()
		if err != nil {
			return err
		}
		ctx, cancel := conn.context(cmd)
		d := preview(ctx, cl, args)
		cancel() // the user's thinking time doesn't count against --timeout
		cl.Close()
		if d != nil {
			if err := a.confirm(d); err != nil {
				return err
			}
		}
		return do(cmd, args)
	})
}

// documentLost describes deleting a document. The command that restores it contains the whole
// document.
func documentLost(kind, name string, doc json.RawMessage, back string) *destruction {
	var line bytes.Buffer
	if json.Compact(&line, doc) != nil {
		return nil
	}
	quoted := "'" + strings.ReplaceAll(line.String(), "'", `'\''`) + "'"
	return &destruction{does: "deletes the " + kind + " " + plain(name), name: name, back: "To get it back: printf %s " + quoted + " | " + back}
}
