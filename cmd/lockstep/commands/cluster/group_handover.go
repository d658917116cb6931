package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/policy"
	"lockstep/router/client"
)

func groupHandover(a *cli.App) *cobra.Command {
	var to string
	c := command.Remote(a, &cobra.Command{
		Use:     "handover GROUP --to NODE",
		Aliases: []string{"primary", "transfer-primary"},
		Short:   "Make another copy the group's primary",
		Long: `Make the copy on NODE the group's primary and wait until it is. The current primary lets
it catch up, finishes running requests, and has it elected. New requests wait for a few
milliseconds; none is refused. If NODE can't lead, the command fails with the reason.
If NODE is already the primary, nothing changes.

If a policy prefers another node, it moves the primary again, and the command warns you.
Change the policy to keep the primary on NODE.`,
		Example: `  lockstep group handover bank --to n2`,
		Args:    cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if to == "" {
			return cli.Usagef("--to: name the node that should become the primary")
		}
		conn.NeedsMajority(cmd)
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting("handing " + args[0] + " over to " + to)
		h, err := cl.HandOver(ctx, args[0], to)
		stop()
		if err != nil {
			return err
		}
		warnOfReversal(ctx, a, cl, h)
		return a.Show(form, h.Raw, func(w io.Writer) error { return handoverTable(w, h) })
	})
	c.Flags().StringVar(&to, "to", "", "the `NODE` that should become the primary")
	return c
}

// warnOfReversal warns if a policy will undo a handover.
func warnOfReversal(ctx context.Context, a *cli.App, cl *client.Client, h *client.Handover) {
	question, err := json.Marshal(map[string]string{"group": h.Group, "task": "primary"})
	if err != nil {
		return
	}
	doc, err := cl.Explain(ctx, question)
	var e policy.Explanation
	if err == nil {
		err = json.Unmarshal(doc, &e)
	}
	if err != nil {
		fmt.Fprintf(a.Err, "warning: can't check whether a policy will move the primary again: %v\n", err)
		return
	}
	if when := reversal(&e, h.Primary); when != "" {
		fmt.Fprintf(a.Err, "warning: the policy %s will move the primary to %s %s. Change the policy to keep it on %s; see lockstep policy explain primary --group %s\n",
			e.Policy, e.Best, when, h.Primary, h.Group)
	}
}

// reversal returns when the policy takes the task from a node; empty: it doesn't. The policy's
// choice doesn't show that, because it is the new holder until the hold time has passed.
func reversal(e *policy.Explanation, node string) string {
	byName := map[string]policy.CandidateExplanation{}
	for _, c := range e.Candidates {
		byName[c.Node] = c
	}
	const rounding = 1e-9
	lead := byName[e.Best].Score - byName[node].Score
	switch {
	case e.Best == "", byName[node].Eligible && (lead <= 0 || lead+rounding < e.Margin):
		return ""
	case byName[node].Eligible && e.Hold != "":
		return "after its hold time of " + e.Hold
	}
	return "within seconds"
}

func handoverTable(w io.Writer, h *client.Handover) error {
	t := cli.NewTable(w, "GROUP", "PRIMARY", "FROM", "REQUESTS WAITED")
	waited := "already primary"
	if h.Changed {
		waited = fmt.Sprintf("%.1f ms", h.Pause)
	}
	t.Add(h.Group, h.Primary, h.From, waited)
	return t.Write(w)
}
