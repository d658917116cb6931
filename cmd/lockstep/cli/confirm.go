package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// Destruction describes an action that the command can't undo.
type Destruction struct {
	Does     string   // "deletes all data of bank"
	Parts    []string // the affected items, one per line
	Back     string   // a sentence on how to get it back; empty: impossible
	Name     string   // the user types this to confirm
	NeedsYes bool     // without a terminal, refuse unless --yes is given
	Passing  bool     // it is risky, but destroys nothing by itself
}

// HasPerson reports whether somebody at a terminal can answer a question.
func (a *App) HasPerson() bool { return IsInteractive(a.In) && IsInteractive(a.Err) }

// Confirm asks the user to type a name, because "y" is easily typed without reading. Without a
// terminal it prints the loss and the remedy to standard error.
func (a *App) Confirm(d *Destruction) error {
	lead, ask := "this ", "Type"
	if name := ConnectionOf(a.running).ContextName(); name != "" {
		lead = "in the context " + name + ", this "
		ask = "The context is " + name + ". Type" // again, because a long list may come between
	}
	if !a.HasPerson() && d.NeedsYes {
		return Usagef("%s%s: give --yes to confirm", lead+d.Does, d.forGood())
	}
	a.Describe(d)
	if !a.HasPerson() {
		return nil
	}
	fmt.Fprintf(a.Err, "%s %s to continue: ", ask, Plain(d.Name))
	var typed string
	if _, err := fmt.Fscanln(a.In, &typed); err != nil || typed != d.Name {
		return Usagef("nothing was done: %s was not typed", Plain(d.Name))
	}
	return nil
}

// Describe prints the loss and the remedy to standard error.
func (a *App) Describe(d *Destruction) {
	conn := ConnectionOf(a.running)
	text := "This " + d.Does
	if name := conn.ContextName(); name != "" {
		text = "In the context " + name + ", this " + d.Does
	}
	if d.Back == "" {
		text += d.forGood()
	}
	if len(d.Parts) > 0 {
		text += ":\n  " + strings.Join(d.Parts, "\n  ")
	} else {
		text += "."
	}
	fmt.Fprintln(a.Err, strings.TrimSuffix(text+"\n"+d.Back, "\n"))
	if conn != nil && strings.Contains(d.Back, "lockstep ") && conn.ContextName() != ContextApartFrom() {
		fmt.Fprintln(a.Err, "Give that command the same --context or --server, or it may reach another cluster.")
	}
}

func (d *Destruction) forGood() string {
	if d.Passing {
		return ""
	}
	return " for good"
}

// Preview returns what a command would destroy. It returns nil if there is nothing, or if the
// command will fail and report the error itself.
type Preview func(ctx context.Context, cl *client.Client, args []string) *Destruction

// Destroys makes a command ask for confirmation unless --yes is given.
func (a *App) Destroys(c *cobra.Command, conn *Connection, preview Preview) {
	var yes bool
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	do := c.RunE
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		if yes {
			return do(cmd, args)
		}
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		ctx, cancel := conn.Context(cmd)
		d := preview(ctx, cl, args)
		cancel() // the user's thinking time doesn't count against --timeout
		cl.Close()
		if d != nil {
			if err := a.Confirm(d); err != nil {
				return err
			}
		}
		return do(cmd, args)
	})
}

// DocumentLost describes deleting a document. The command that restores it contains the whole
// document.
func DocumentLost(kind, name string, doc json.RawMessage, back string) *Destruction {
	var line bytes.Buffer
	if json.Compact(&line, doc) != nil {
		return nil
	}
	quoted := "'" + strings.ReplaceAll(line.String(), "'", `'\''`) + "'"
	return &Destruction{Does: "deletes the " + kind + " " + Plain(name), Name: name, Back: "To get it back: printf %s " + quoted + " | " + back}
}
