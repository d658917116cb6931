package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

// shownChanges limits the changes in a line of the table. JSON has all.
const shownChanges = 3

// salvage has the flags of its command.
type salvage struct {
	*cli.App
	client.SalvageOptions
	conn         cli.Connection
	form         cli.Format
	discard, yes bool
	data, out    string
}

// salvageCommand has two parents, group and site.
func salvageCommand(a *cli.App) *cobra.Command {
	s := &salvage{App: a}
	c := &cobra.Command{
		Use:   "salvage [GROUP]",
		Short: "Show, fork or discard the data that nodes have set aside",
		Long: `A node sets its copy aside if that may have something that the cluster lacks: after "group
recover", after "site failover", and if the copy differed from the others. Without
arguments, this command lists that data. With a group, it lists the transactions that
only the most advanced copy has. The last ones may never have been acknowledged.
The group "system" is a former catalog, which is forked only while authentication is off.

--as also opens that copy as a new group, whose timers and push consumers are paused.
It is safe to repeat. The set-aside data stays until --discard deletes it on all nodes.

--discard asks for the group's name on a terminal; in a script give --yes.

A removed node can't be asked. --data reads its folder instead, on its machine and without
a cluster. It offers every copy there, and changes none. --out writes a copy to a file,
which "lockstep restore" opens as a new group.`,
		Example: "  lockstep group salvage\n  lockstep group salvage bank --as bank-lost\n  lockstep group salvage bank --discard\n" +
			"  lockstep group salvage bank --data /var/lib/lockstep --after 1041 --out bank.lockstep",
		Args: cobra.MaximumNArgs(1),
	}
	c.RunE = a.Runs(s.run)
	s.conn.AddFlags(c)
	s.form.AddFlag(c)
	c.Flags().StringVar(&s.As, "as", "", "open the data as a paused fork with this `name`")
	c.Flags().BoolVar(&s.OverrulePolicy, "overrule-policy", false, "with --as, let the data reach nodes that its policy excludes; the audit log records it")
	c.Flags().Uint64Var(&s.After, "after", 0, "list the transactions after this `revision`")
	c.Flags().Uint64Var(&s.Limit, "limit", 0, "list at most this `number` of transactions")
	c.Flags().StringVar(&s.ID, "id", "", "the `id` in the list, if the group has several")
	c.Flags().Uint64Var(&s.Failover, "failover", 0, "choose the data by the `number` of its failover instead")
	c.Flags().BoolVar(&s.discard, "discard", false, "delete the group's set-aside data on all nodes")
	c.Flags().BoolVar(&s.yes, "yes", false, "do not ask for confirmation")
	c.Flags().StringVar(&s.data, "data", "", "read the data `FOLDER` of a stopped or removed node, instead of asking the cluster")
	c.Flags().StringVar(&s.out, "out", "", "with --data, write the group's copy to `FILE`")
	return c
}

func (s *salvage) run(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0 && (s.discard || s.out != "" || s.SalvageOptions != client.SalvageOptions{}):
		return cli.Usagef("name a group; lockstep group salvage without flags lists them")
	case cmd.Flags().Changed("data") || s.out != "":
		return s.runOnFolder(cmd.Context(), args)
	case s.discard && s.SalvageOptions != client.SalvageOptions{Failover: s.Failover, ID: s.ID}:
		return cli.Usagef("--discard can't be combined with --as, --after or --limit: look at the data first, and then discard it")
	case s.OverrulePolicy && s.As == "":
		return cli.Usagef("--overrule-policy needs --as")
	case s.As != "" && !cmd.Flags().Changed("timeout"):
		s.conn.Timeout = cli.OperationTimeout
	}
	s.conn.NeedsMajority(cmd)
	ctx, cl, release, err := s.conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	if len(args) == 0 {
		doc, err := cl.SetAside(ctx)
		if err != nil {
			return err
		}
		return s.Show(s.form, doc, func(w io.Writer) error { return setAsideTable(w, doc) })
	}
	if s.discard {
		return s.discardGroup(ctx, cmd, cl, args[0])
	}
	s.By = cli.WhoAmI()
	var forking error
	doc, err := s.Follow(ctx, cl, args, cli.Operation{
		Request: cli.Request{What: cli.FixedText("reading the set-aside data of " + args[0])},
		Work: func(ctx context.Context, cl *client.Client, _ []string, _ bool) (json.RawMessage, error) {
			doc, err := cl.Salvage(ctx, args[0], s.SalvageOptions)
			if client.HasCode(err, "outcome_unknown") {
				forking = err
			} else if err != nil && forking != nil && ctx.Err() != nil {
				err = forking // the last request had no time left, so its error would mislead
			}
			return doc, err
		},
	}, true)
	if err != nil {
		return err
	}
	return s.Show(s.form, doc, func(w io.Writer) error { return lostTable(w, doc) })
}

// confirm shows what a discard would delete, and returns the highest revision that it has shown.
func (s *salvage) confirm(ctx context.Context, cl *client.Client, group string) (through uint64, err error) {
	list, err := command.Decode[api.SetAsideList](cl.SetAside(ctx))
	if err != nil {
		return 0, err
	}
	d := &cli.Destruction{Does: "deletes the set-aside data of group " + group, Name: group, NeedsYes: true}
	for _, c := range list.Copies {
		if c.Group != group || s.Failover != 0 && s.Failover != c.Failover || s.ID != "" && s.ID != c.ID {
			continue
		}
		has := fmt.Sprint("up to revision ", c.Last)
		if c.Error != "" {
			has = "which can't be read"
		}
		if c.Incomplete != "" {
			has += ", and a log that may have later transactions"
		}
		d.Parts, through = append(d.Parts, cli.Plain("on "+c.Node+", "+has)), max(through, c.Last)
	}
	warnOfMissing(s.Err, list.Missing)
	return through, s.Confirm(d)
}

func (s *salvage) discardGroup(ctx context.Context, cmd *cobra.Command, cl *client.Client, group string) error {
	var through *uint64
	if !s.yes {
		shown, err := s.confirm(ctx, cl, group)
		if err != nil {
			return err
		}
		through = &shown
	}
	ctx, cancel := s.conn.Context(cmd) // the time at the prompt doesn't count against --timeout
	defer cancel()
	doc, err := cl.DiscardChosen(ctx, group, s.SalvageOptions, through)
	if err != nil {
		return err
	}
	var done api.SetAsideList
	if err := cli.DecodeAnswer(doc, &done); err != nil {
		return err
	}
	if len(done.Copies) == 0 && done.Missing == nil {
		return s.NothingToDo(fmt.Errorf("no such data of group %s is set aside", group))
	}
	err = s.Show(s.form, doc, func(w io.Writer) error {
		for _, c := range done.Copies {
			did := fmt.Sprintf("Deleted a set-aside copy of %s on %s.", c.Group, c.Node)
			if c.Error != "" { // that of a removed node is only taken off the list, which its error explains
				did = fmt.Sprintf("Gave up a set-aside copy of %s on %s, which can't be read: %s.", c.Group, c.Node, c.Error)
			}
			fmt.Fprintln(w, cli.Plain(did))
		}
		return nil
	})
	if err == nil && done.Missing != nil {
		err = fmt.Errorf("%s did not answer, and may still have such data: repeat the command later", api.JoinNames(done.Missing, "and"))
	}
	return err
}

func setAsideTable(w io.Writer, doc json.RawMessage) error {
	var list api.SetAsideList
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return err
	}
	t := cli.NewTable(w, "GROUP", "NODE", "FAILOVER", "KEPT REVISION", "LAST REVISION", "ID", "CAUSE", "NOTE")
	for _, c := range list.Copies {
		failover, kept, last, note := "", strconv.FormatUint(c.Kept, 10), strconv.FormatUint(c.Last, 10), ""
		if c.Failover > 0 {
			failover = strconv.FormatUint(c.Failover, 10)
		}
		switch {
		case c.Error != "" && c.Incomplete != "":
			last, note = "", "can't be read, so its log is kept and tried again: "+c.Error
		case c.Error != "":
			last, note = "", "can't be read: "+c.Error
		case c.Incomplete != "":
			note = "lacks the end of its log, which is kept and tried again: " + c.Incomplete
		case c.Unknown:
			kept, note = "", "the cluster has kept nothing of this group"
		case c.Cause == api.ByDivergence:
			note = "it differed from the others"
		case c.Last <= c.Kept:
			note = "nothing is lost; it is deleted once the group is copied"
		case c.AtLeast:
			note = "more revisions may have been kept"
		}
		t.Add(c.Group, c.Node, failover, kept, last, c.ID, c.Cause, note)
	}
	if len(list.Copies) == 0 {
		fmt.Fprintln(w, "No node that answers has data set aside.")
	} else if err := t.Write(w); err != nil {
		return err
	}
	warnOfMissing(w, list.Missing)
	return nil
}

func warnOfMissing(w io.Writer, nodes []string) {
	if nodes != nil {
		fmt.Fprintln(w, cli.Plain("warning: "+api.JoinNames(nodes, "and")+" did not answer, and may have more"))
	}
}

func lostTable(w io.Writer, doc json.RawMessage) error {
	var page api.Salvage
	if err := cli.DecodeAnswer(doc, &page); err != nil {
		return err
	}
	from := page.From
	cause := cmp.Or(from.Cause, api.ByFailover) // earlier versions know no other
	kept := fmt.Sprintf("The %s kept revision %d.", cause, from.Kept)
	switch {
	case from.Unknown:
		kept = "The cluster has kept nothing of this group."
	case cause == api.ByDivergence:
		kept = fmt.Sprintf("It began to differ from the others after revision %d.", from.Kept)
	case from.AtLeast:
		kept = fmt.Sprintf("The %s kept at least revision %d.", cause, from.Kept)
	}
	fmt.Fprintln(w, cli.Plain(fmt.Sprintf("%s has %s up to revision %d. %s", from.Node, from.Group, from.Last, kept)))
	if page.Fork != "" {
		fmt.Fprintln(w, cli.Plain("The group "+page.Fork+" is a paused fork of that data."))
	}
	return transactionsTable(w, page)
}

func transactionsTable(w io.Writer, page api.Salvage) error {
	if len(page.Transactions) > 0 {
		fmt.Fprintln(w)
		t := cli.NewTable(w, "REVISION", "TIME", "ID", "CALLER", "CHANGES")
		for _, tx := range page.Transactions {
			t.Add(tx.Revision, tx.Time.UTC().Format("2006-01-02T15:04:05.000Z"), tx.ID, tx.Caller, briefChanges(tx))
		}
		if err := t.Write(w); err != nil {
			return err
		}
	}
	for _, note := range page.Notes {
		fmt.Fprintln(w, cli.Plain("note: "+note))
	}
	warnOfMissing(w, page.Missing)
	if page.Next != 0 {
		fmt.Fprintf(w, "There are more: add --after %d.\n", page.Next)
	}
	return nil
}

// briefChanges names the first rows and topics that a transaction wrote.
func briefChanges(tx api.LostTransaction) string {
	all := slices.Concat(tx.Changes, tx.Emitted)
	var parts []string
	for _, raw := range all[:min(len(all), shownChanges)] {
		var c struct {
			Op, Table, Topic string
			Key              json.RawMessage
		}
		if _ = json.Unmarshal(raw, &c); c.Op == "" { // the answer was decoded before
			parts = append(parts, "emit "+c.Topic)
		} else {
			parts = append(parts, fmt.Sprintf("%s %s %s", c.Op, c.Table, c.Key))
		}
	}
	if more := len(all) - shownChanges; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(parts, ", ")
}
