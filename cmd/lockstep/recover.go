package main

import (
	"fmt"
	"io"
	"os"
	"os/user"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func groupRecover(a *app) *cobra.Command {
	var (
		conn connection
		form format
		yes  bool
		plan bool
	)
	c := &cobra.Command{
		Use:   "recover GROUP",
		Short: "Rebuild a group that lost its majority from the best copy that is left",
		Long: `Rebuild a group that has permanently lost its majority. The command shows the remaining
copies, the best one, and what may be lost. Then it asks for confirmation.

An unreachable node may not be lost, so first check whether the nodes run. If they run
but can't find each other, the network is down or their addresses have changed. Restart
one node with --join and the raft addresses of the others ("lockstep serve --help"), and
nothing is lost.

The group continues as a new incarnation. Its revisions jump by a million and its tasks
are reassigned. Returning copies join as new ones, and their old data is set aside. Data
that only the lost copies had is gone. If you can bring one of them back, do that
instead.

The group "system" is the cluster's catalog of nodes, groups, settings and policies. If
it has lost its majority too, recover it first: lockstep group recover system.

On a terminal it asks for the group's name; in a script give --yes.`,
		Args: cobra.ExactArgs(1),
	}
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		ctx, cl, release, err := conn.open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.waiting("looking for what is left of " + args[0])
		p, err := cl.RecoveryPlan(ctx, args[0])
		stop()
		if err != nil {
			return err
		}
		if plan {
			return a.show(form, p.Raw, func(w io.Writer) error { return recoveryTable(w, p) })
		}
		if err := recoveryTable(a.err, p); err != nil {
			return err
		}
		if !yes {
			if err := a.confirm(&destruction{does: "gives up what only the lost copies of " + args[0] + " had", name: args[0], needsYes: true}); err != nil {
				return err
			}
		}
		ctx, cancel := conn.context(cmd) // the time at the prompt doesn't count against --timeout
		defer cancel()
		stop = a.waiting("rebuilding " + args[0])
		doc, err := cl.Recover(ctx, args[0], p.Token, whoami())
		stop()
		if err != nil {
			return err
		}
		return a.show(form, doc, func(w io.Writer) error { return jsonTable(w, doc) })
	})
	conn.flags(c)
	form.flag(c)
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&plan, "plan", false, "show what would be done, and do nothing")
	return c
}

func recoveryTable(w io.Writer, p *client.RecoveryPlan) error {
	t := newTable(w, "NODE", "STATUS", "REVISION", "LAST ENTRY", "LAST HEARD", "NOTE")
	for _, c := range p.Copies {
		last, heard, note := "", "", ""
		if c.LastIndex > 0 {
			last = fmt.Sprintf("term %d, index %d", c.LastTerm, c.LastIndex)
		}
		if c.LastHeard != nil {
			heard = c.LastHeard.Format("2006-01-02 15:04:05Z")
		}
		switch {
		case c.Node == p.Node:
			note = "the group is rebuilt from this one"
		case c.Kind == "witness":
			note = "a witness, without data"
		}
		t.add(c.Node, c.Status, c.Revision, last, heard, note)
	}
	if err := t.write(w); err != nil {
		return err
	}
	for _, l := range p.MayBeLost {
		fmt.Fprintf(w, "would be lost: revisions %d to %d, which the copy on %s has\n", l.From, l.To, l.Node)
	}
	if p.Unapplied > 0 {
		fmt.Fprintf(w, "the log of the copy on %s has %s more, applied first\n", p.Node, counted(p.Unapplied, "entry"))
	}
	for _, s := range p.Warnings {
		fmt.Fprintf(w, "warning: %s\n", s)
	}
	return nil
}

// whoami returns the local user and host, which are recorded with the decision.
func whoami() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + host
}
