package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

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

The primary is then pinned to NODE, also if it was there already: spreading leaves it alone,
and it returns there after a failover or a drain. lockstep group release ends that.
If the catalog has no majority, the primary moves, but the command fails for lack of the pin.
Before format 10, nothing spreads and nothing is pinned.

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

func groupRelease(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "release GROUP",
		Short: "Let the primary move again after a handover",
		Long: `End the pin that lockstep group handover has set. The primary stays where it is, until
spreading or a policy moves it. If it isn't pinned, nothing changes.`,
		Example: `  lockstep group release bank`,
		Args:    cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "releasing the primary of " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.ReleasePrimary(ctx, args[0])
		},
		Table: command.Table(func(w io.Writer, g client.GroupStatus) error {
			_, err := fmt.Fprintf(w, "the primary of %s is not pinned\n", g.Name)
			return err
		}),
	})
}

// writePins adds a line below a table of groups for the primaries that are pinned.
func writePins(w io.Writer, groups []client.GroupStatus) error {
	const most = 20
	var pins []string
	for _, g := range groups {
		if g.Pinned != "" {
			pins = append(pins, g.Name+" to "+g.Pinned)
		}
	}
	if len(pins) == 0 {
		return nil
	}
	if len(pins) > most {
		pins = append(pins[:most], fmt.Sprintf("and %d more (-o json lists all)", len(pins)-most))
	}
	_, err := fmt.Fprintf(w, "\nPinned primaries: %s. To end a pin: lockstep group release GROUP\n", strings.Join(pins, ", "))
	return err
}

// warnOfReversal warns if a policy will undo a handover.
func warnOfReversal(ctx context.Context, a *cli.App, cl *client.Client, h *client.Handover) {
	question, err := json.Marshal(map[string]string{"group": h.Group, "task": "primary"})
	if err != nil {
		return
	}
	doc, err := cl.Explain(ctx, question)
	var e struct {
		policy.Explanation
		YieldsToPin bool `json:"yields_to_pin"`
	}
	if err == nil {
		err = json.Unmarshal(doc, &e)
	}
	if err != nil {
		fmt.Fprintf(a.Err, "warning: can't check whether a policy will move the primary again: %v\n", err)
		return
	}
	if when := reversal(&e.Explanation, h.Primary); when != "" && !(e.YieldsToPin && h.Pinned == h.Primary) {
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
	t := cli.NewTable(w, "GROUP", "PRIMARY", "FROM", "REQUESTS WAITED", "PINNED TO")
	waited := "already primary"
	if h.Changed {
		waited = fmt.Sprintf("%.1f ms", h.Pause)
	}
	t.Add(h.Group, h.Primary, h.From, waited, h.Pinned)
	return t.Write(w)
}
