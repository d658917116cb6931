package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/movetext"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/settings"
)

const movesHelp = `List the copies that move to other nodes, each group's next move with what it waits for,
and the latest moves that have ended.

A group's setting "moves" says which of its copies move by themselves. With heal, a copy
is replaced once its node has been silent for "heal_after". With balance, healthy copies
also move to nodes that the policies for the task copy prefer, or that have fewer copies.

--as shows what would move with another setting, and changes nothing.
--pause and --resume cover all groups. Moves that have begun finish.`

// recentShown limits the ended moves in the table. The JSON has more.
const recentShown = 10

type movesFlags struct {
	as            string
	pause, resume bool
	group         string
}

func partitionMoves(a *cli.App) *cobra.Command {
	var f movesFlags
	c := a.RequestCommand(&cobra.Command{
		Use:   "moves [GROUP]",
		Short: "List, try out and pause the automatic moves of copies",
		Long:  movesHelp,
		Example: `  lockstep partition moves
  lockstep partition moves orders --as balance
  lockstep partition moves --pause`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: func(_ *cobra.Command, args []string) error { return f.check(args) },
	}, cli.Request{What: cli.FixedText("asking for the moves"), Do: f.ask, Table: f.table})
	c.Flags().StringVar(&f.as, "as", "", "assume this `SETTING` of moves: manual, heal or balance")
	c.Flags().BoolVar(&f.pause, "pause", false, "let no automatic move begin")
	c.Flags().BoolVar(&f.resume, "resume", false, "end the pause")
	c.MarkFlagsMutuallyExclusive("as", "pause", "resume")
	return c
}

func (f *movesFlags) check(args []string) error {
	if len(args) > 0 {
		f.group = args[0]
	}
	f.as = strings.ToLower(f.as)
	if !slices.Contains([]string{"", settings.MovesManual, settings.MovesHeal, settings.MovesBalance}, f.as) {
		return cli.Usagef("--as: write manual, heal or balance, not %q", f.as)
	}
	if f.group != "" && (f.pause || f.resume) {
		return cli.Usagef("a pause covers all groups: to stop one, run lockstep group settings %s moves=manual", f.group)
	}
	return nil
}

func (f *movesFlags) ask(ctx context.Context, cl *client.Client, _ []string) (doc json.RawMessage, err error) {
	switch {
	case f.pause || f.resume:
		doc, err = cl.PauseMoves(ctx, f.pause)
	case f.as != "":
		doc, err = cl.ExplainMoves(ctx, client.MovesQuestion{As: f.as, Group: f.group})
	default:
		doc, err = cl.Moves(ctx)
	}
	if client.HasCode(err, "not_found") {
		return nil, errors.New("this node runs an earlier version, which moves no copies by itself: upgrade the nodes")
	}
	if err != nil || f.group == "" {
		return doc, err
	}
	return onlyOfGroup(doc, f.group)
}

func onlyOfGroup(doc json.RawMessage, group string) (json.RawMessage, error) {
	var all api.Moves
	if err := cli.DecodeAnswer(doc, &all); err != nil {
		return nil, err
	}
	mode, exists := all.Modes[group]
	if !exists {
		return nil, &client.Problem{Code: "unknown_group", Detail: fmt.Sprintf("there is no group %q that you may see", group)}
	}
	isOfOther := func(m api.Move) bool { return m.Group != group }
	all.Moves, all.Recent = slices.DeleteFunc(all.Moves, isOfOther), slices.DeleteFunc(all.Recent, isOfOther)
	all.Modes = map[string]string{group: mode}
	return json.Marshal(all)
}

func (f *movesFlags) table(w io.Writer, doc json.RawMessage) error {
	var all api.Moves
	if err := cli.DecodeAnswer(doc, &all); err != nil {
		return err
	}
	if all.Paused {
		fmt.Fprintln(w, "Automatic moves are paused.")
	}
	if len(all.Moves) == 0 && f.as != "" {
		fmt.Fprintf(w, "With moves=%s, no copy would move.\n", f.as)
	} else if len(all.Moves) == 0 {
		fmt.Fprintln(w, whyNothingMoves(all.Modes))
	} else if err := movetext.Table(w, all.Moves); err != nil {
		return err
	}
	for _, m := range all.Moves {
		if m.Do != "" {
			fmt.Fprintf(w, "\n%s: %s\n", cli.Plain(m.Group), cli.Plain(m.Do))
		}
	}
	if all.Note != "" {
		fmt.Fprintf(w, "\nnote: %s\n", cli.Plain(all.Note))
	}
	for _, warning := range all.Warnings {
		fmt.Fprintf(w, "\nwarning: %s\n", cli.Plain(warning))
	}
	if len(all.Recent) == 0 || f.as != "" {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "ENDED", "GROUP", "FROM", "TO", "STATUS", "TOOK", "REASON", "DETAIL")
	for _, m := range all.Recent[:min(len(all.Recent), recentShown)] {
		t.Add(m.Ended.Format(time.RFC3339), m.Group, m.From, m.To, m.Status, m.Ended.Sub(m.Began).String(), m.Reason, m.Detail)
	}
	return t.Write(w)
}

func whyNothingMoves(modes map[string]string) string {
	manual := 0
	for _, mode := range modes {
		if mode == settings.MovesManual {
			manual++
		}
	}
	if manual == 0 {
		return "No copy needs to move."
	}
	return fmt.Sprintf("No copy moves. moves=manual is set for %s; lockstep group settings GROUP moves=heal changes that.", cli.Counted(manual, "group"))
}

// warnIfBalanced says that balancing may undo a move that an operator asks for.
func warnIfBalanced(ctx context.Context, a *cli.App, cl *client.Client, group string) {
	var is struct{ Moves string }
	doc, err := cl.GroupSettings(ctx, group)
	if err != nil || json.Unmarshal(doc, &is) != nil {
		return // the move reports what is wrong
	}
	if is.Moves == settings.MovesBalance {
		fmt.Fprintf(a.Err, "lockstep: warning: %s has moves=balance, which may undo this move; a policy for the task copy keeps copies where you want them\n",
			cli.Plain(group))
	}
}

func overruleFlag(c *cobra.Command, overrule *bool) {
	c.Flags().BoolVar(overrule, "overrule-policy", false, "admit nodes that the policy for copy excludes; such a copy stays until you move it")
}
