package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"lockstep/router/client"
)

// destruction is what a command is about to do that it can't undo.
type destruction struct {
	does  string   // "deletes all data of bank"
	parts []string // of what, a line each
	back  string   // a sentence: how to have it back; empty: it is gone for good
	name  string   // that a person types to go on
	asks  bool     // also where nobody can be asked: then it wants --yes
}

// confirm has a person agree: a name is typed, for a "y" is soon typed without reading. Where there is nobody to ask,
// standard error has what goes, and how to have it back.
func (a *app) confirm(d *destruction) error {
	person := isPerson(a.in) && isPerson(unescaped(a.err))
	if !person && d.asks {
		return usagef("this %s for good: give --yes if that is meant", d.does)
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
	fmt.Fprintf(a.err, "Type %s to go on: ", plain(d.name))
	var typed string
	if _, err := fmt.Fscanln(a.in, &typed); err != nil || typed != d.name {
		return usagef("nothing was done: %s was not typed", plain(d.name))
	}
	return nil
}

// isPerson tells whether a stream is a terminal. (/dev/null is none.)
func isPerson(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// foreseeing finds out what a command would destroy; nil: nothing, or what is wrong the command itself will say.
type foreseeing func(ctx context.Context, cl *client.Client, args []string) *destruction

// destroys has a command confirmed before it does anything, unless --yes is given.
func (a *app) destroys(c *cobra.Command, conn *connection, foresee foreseeing) {
	var yes bool
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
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
		d := foresee(ctx, cl, args)
		cancel() // the time that a person takes is not the cluster's
		cl.Close()
		if d != nil {
			if err := a.confirm(d); err != nil {
				return err
			}
		}
		return do(cmd, args)
	})
}

// documentLost is the loss of a document, which the command line that puts it back has whole.
func documentLost(kind, name string, doc json.RawMessage, back string) *destruction {
	var line bytes.Buffer
	if json.Compact(&line, doc) != nil {
		return nil
	}
	quoted := "'" + strings.ReplaceAll(line.String(), "'", `'\''`) + "'"
	return &destruction{does: "deletes the " + kind + " " + plain(name), name: name, back: "To have it back: printf %s " + quoted + " | " + back}
}
