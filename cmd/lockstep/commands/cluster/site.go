package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

func siteCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("site", "Keep a standby site, and change over to it", siteStatus(a), siteStandby(a), siteSwitch(a), siteFailover(a), siteOverride(a), salvageCommand(a))
}

func siteStatus(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "status",
		Short: "Show the sites, and how far the standby is behind",
		Args:  cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("asking for the sites"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Sites(ctx)
		},
		Table: siteTable,
	})
}

func siteTable(w io.Writer, doc json.RawMessage) error {
	var s api.SiteStatus
	if err := cli.DecodeAnswer(doc, &s); err != nil {
		return err
	}
	t := cli.NewTable(w, "SITE", "ROLE", "NODES", "AWAY")
	for _, site := range s.Sites {
		name, role := site.Name, ""
		switch name {
		case "":
			name = "(no label)"
		case s.Active:
			role = "active"
		case s.Standby:
			role = "standby"
		}
		t.Add(name, role, strings.Join(site.Nodes, " "), strings.Join(site.Away, " "))
	}
	if err := t.Write(w); err != nil {
		return err
	}
	if len(s.Groups) > 0 {
		fmt.Fprintln(w)
		t = cli.NewTable(w, "GROUP", "REVISION", "STANDBY COPIES", "BEST ON", "REVISIONS BEHIND", "SECONDS BEHIND", "NOTE")
		for _, g := range s.Groups {
			if g.Node == "" {
				t.Add(g.Group, g.Revision, 0, "", "", "", g.Reason)
			} else {
				t.Add(g.Group, g.Revision, g.Copies, g.Node, g.Lag, fmt.Sprintf("%.1f", float64(g.LagMillis)/1000), g.Reason)
			}
		}
		if err := t.Write(w); err != nil {
			return err
		}
	}
	var notes []string
	if s.Standby == "" && s.Fenced == "" {
		notes = append(notes, "The cluster has no standby. lockstep site standby SITE makes one.")
	}
	if s.Fenced != "" {
		notes = append(notes, "Fenced: "+s.Fenced+".")
	}
	for _, step := range s.Pending {
		notes = append(notes, "Pending: "+step+".")
	}
	for i, note := range notes {
		if i == 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintln(w, cli.Plain(note))
	}
	return nil
}

// siteProgress names the next step of a change of sites.
func siteProgress(ctx context.Context, cl *client.Client, _ []string) string {
	s, _ := command.Decode[api.SiteStatus](cl.Sites(ctx)) // the work itself reports errors
	return nextPending(&s)
}

func nextPending(s *api.SiteStatus) string {
	if len(s.Pending) > 1 {
		return fmt.Sprintf("%s, and %d more", s.Pending[0], len(s.Pending)-1)
	}
	return strings.Join(s.Pending, "")
}

// sitesReached says how far an interrupted change of sites is.
func sitesReached(ctx context.Context, cl *client.Client) string {
	const step = "To see how far it is: lockstep site status"
	s, err := command.Decode[api.SiteStatus](cl.Sites(ctx))
	if err != nil || s.Standby == "" {
		return step
	}
	return cli.Plain(fmt.Sprintf("The active site is %s, and the standby is %s. Pending: %s.", s.Active, s.Standby, cmp.Or(nextPending(&s), "nothing"))) + "\n" + step
}

// nodePatience is how long a change of sites may take to begin. It allows for nodes that are starting, and elections.
const nodePatience = 15 * time.Second

// changeSites gives up soon if nodes are away. Otherwise a forgotten command would change the sites when they return.
func changeSites(ctx context.Context, change func(context.Context, string, bool) (json.RawMessage, error), site string, wait bool) (json.RawMessage, error) {
	soon, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	if doc, err := change(soon, site, false); err != nil || !wait {
		return doc, err
	}
	return change(ctx, site, wait)
}

func siteStandby(a *cli.App) *cobra.Command {
	var off bool
	c := a.OperationCommand(&cobra.Command{
		Use:   "standby SITE",
		Short: "Keep copies without a vote of everything in a site",
		Long: `Make a site the standby. Its nodes keep copies without a vote of the catalog and of every
group, also of future ones. They serve reads and forward writes. Votes that they have now
move to the other site. Every node must name one of two sites with the label "site".

From now on, a site that starts again waits for most nodes of the other one, because that
may have taken over. See "lockstep site override --help".

--off ends this. The copies stay, and you can promote or remove them.`,
		Example: "  lockstep site standby west",
		Args:    cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{What: func(args []string) string { return "changing the standby site " + args[0] }, Table: siteTable},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			if off {
				return cl.EndStandby(ctx, args[0])
			}
			return changeSites(ctx, cl.SetStandby, args[0], wait)
		},
		Progress: siteProgress, Reached: sitesReached,
	})
	c.Flags().BoolVar(&off, "off", false, "stop treating the site as the standby")
	return c
}

func siteSwitch(a *cli.App) *cobra.Command {
	return a.OperationCommand(&cobra.Command{
		Use:   "switch SITE",
		Short: "Make the standby the active site, and lose nothing",
		Long: `Move all votes, primaries and tasks to the standby site, while both sites run. No request
fails. The old site becomes the standby, and receives only what it has missed. The command
returns when it has caught up. Repeat it after any interruption.

On a terminal it asks for the site's name; in a script give --yes.`,
		Example: "  lockstep site switch west",
		Args:    cobra.ExactArgs(1),
	}, cli.Operation{
		Request: cli.Request{
			What: func(args []string) string { return "switching to site " + args[0] }, Table: siteTable,
			Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
				return &cli.Destruction{Does: "moves all votes, primaries and tasks to site " + args[0], Name: args[0], NeedsYes: true, Passing: true}
			},
		},
		Work: func(ctx context.Context, cl *client.Client, args []string, wait bool) (json.RawMessage, error) {
			return changeSites(ctx, cl.SwitchSite, args[0], wait)
		},
		Progress: siteProgress, Reached: sitesReached,
	})
}

func siteOverride(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "override SITE",
		Short: "Let a site serve that has started while the other one is down",
		Long: `A site that starts serves nothing but local reads until most nodes of the other site say
that they have not taken over. If they are down, this command says so in their place.

Be sure that nobody has run "lockstep site failover" there. Otherwise both sites take
writes, and those of this one are set aside when the two meet.

A standby that starts waits for the active site in the same way. If the rest of that
site still serves, override the standby, and its copies catch up.

On a terminal it asks for the site's name; in a script give --yes.`,
		Example: "  lockstep site override east --server n1:7400",
		Args:    cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "opening site " + args[0] },
		Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
			return &cli.Destruction{Does: "lets site " + args[0] + " serve without knowing whether the other site has taken over", Name: args[0], NeedsYes: true, Passing: true}
		},
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.OverrideFence(ctx, args[0])
		},
		Table: command.Table(func(w io.Writer, done api.Overridden) error {
			_, err := fmt.Fprintln(w, cli.Plain(fmt.Sprintf("Site %s is no longer fenced on %s.", done.Site, api.JoinNames(done.Nodes, "and"))))
			return err
		}),
	})
}

func siteFailover(a *cli.App) *cobra.Command {
	var plan bool
	var loss lossFlags
	c := command.Remote(a, &cobra.Command{
		Use:   "failover SITE",
		Short: "Let the standby take over from a lost site",
		Long: `Rebuild the catalog and all groups from their best copies in SITE, and give its nodes the
votes. Send the command to one of them. It refuses while a node of the other site answers.

It first shows the last revision and time that each group keeps. What only the lost site
had is gone, unless that returns. Revisions, epochs and sequences jump, so none is used
twice. The catalog goes back in time too, so revoked tokens may work again. If it has
tokens, a script must confirm that with --revive-access.

Schedules, delayed calls and push consumers could repeat what was lost. So they are
paused, unless you give --resume.

On a terminal it asks for the site's name; in a script give --yes.`,
		Example: "  lockstep site failover west --server n4:7400",
		Args:    cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if !plan && !cmd.Flags().Changed("timeout") {
			conn.Timeout = cli.OperationTimeout
		}
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		p, doc, err := askFailoverPlan(ctx, a, cl, args[0])
		switch {
		case err != nil:
			return err
		case p.Token == "":
			return a.NothingToDo(fmt.Errorf("site %s is the active site already", args[0]))
		case plan:
			return a.Show(form, doc, func(w io.Writer) error { return failoverTable(w, p) })
		}
		if err := failoverTable(a.Err, p); err != nil {
			return err
		}
		if !p.TakesChoices {
			if err := loss.acceptOlderNode("--keep-sequences", "--revive-access"); err != nil {
				return err
			}
		}
		destruction := cli.Destruction{Does: "takes the last transactions of the other site out of the cluster", Name: args[0], NeedsYes: true, Passing: true}
		if err := loss.confirm(a, destruction, p.MayReviveAccess); err != nil {
			return err
		}
		ctx, cancel := conn.Context(cmd) // the time at the prompt doesn't count against --timeout
		defer cancel()
		doc, err = a.Follow(ctx, cl, args, cli.Operation{
			Request: cli.Request{What: cli.FixedText("failing over to site " + args[0])}, Progress: siteProgress, Reached: sitesReached,
			Work: func(ctx context.Context, cl *client.Client, _ []string, _ bool) (json.RawMessage, error) {
				return cl.FailoverWith(ctx, args[0], p.Token, loss.RecoverOptions)
			},
		}, true)
		if err != nil {
			return err
		}
		if !loss.Resume {
			fmt.Fprintln(a.Err, pausedAdvice)
		}
		return a.Show(form, doc, func(w io.Writer) error { return siteTable(w, doc) })
	})
	cli.ShowOperationTimeout(c)
	loss.add(c)
	c.Flags().BoolVar(&plan, "plan", false, "show what would be kept, and do nothing")
	return c
}

const pausedAdvice = "Timers and push consumers are paused, if there are any. lockstep status lists them with the commands that resume them, and any parts to repair."

// planPatience is how long the command waits for nodes that are starting.
const planPatience = 15 * time.Second

func askFailoverPlan(ctx context.Context, a *cli.App, cl *client.Client, site string) (*api.FailoverPlan, json.RawMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, planPatience)
	defer cancel()
	defer a.Waiting("looking for what site " + site + " has")()
	doc, err := cl.FailoverPlan(ctx, site)
	if err != nil {
		return nil, nil, err
	}
	p := &api.FailoverPlan{}
	return p, doc, cli.DecodeAnswer(doc, p)
}

func failoverTable(w io.Writer, p *api.FailoverPlan) error {
	t := cli.NewTable(w, "GROUP", "FROM", "KEEPS REVISION", "OF THE TIME", "KNOWN TO BE LOST")
	for _, g := range p.Groups {
		at, lost := "", ""
		if !g.Time.IsZero() {
			at = g.Time.Format("2006-01-02T15:04:05.000Z")
		}
		if g.Heard > g.Revision {
			lost = fmt.Sprintf("up to %d", g.Heard)
		}
		kept := fmt.Sprint(g.Revision)
		if g.Unapplied > 0 {
			if kept += " or later"; lost != "" {
				lost = "perhaps " + lost // the unapplied entries may have these revisions
			}
		}
		t.Add(g.Group, g.Node, kept, at, lost)
	}
	if len(p.Groups) > 0 {
		if err := t.Write(w); err != nil {
			return err
		}
	}
	for _, s := range p.Warnings {
		fmt.Fprintln(w, cli.Plain("warning: "+s))
	}
	return nil
}
