package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/movetext"
	"lockstep/router/api"
	"lockstep/router/client"
)

func statusCommand(a *cli.App) *cobra.Command {
	var check bool
	c := command.Remote(a, &cobra.Command{
		Use:   "status",
		Short: "Show the status of the cluster",
		Long: `Show nodes, groups and copies, what is wrong, what it affects and what to do.

Exit codes: 0 done, 1 refused, 3 no node answered. With --check also 1 if there is a
warning, and 3 if a group or the cluster's catalog can't accept writes.`,
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting("asking " + cl.Servers()[0])
		s, err := cl.Status(ctx)
		stop()
		if err != nil {
			return err
		}
		table := func(w io.Writer) error { return statusTable(w, s, len(s.Groups) == 0 && mayHideGroups(ctx, cl)) }
		if err := a.Show(form, s.Raw, table); err != nil || !check {
			return err
		}
		return healthError(s)
	})
	c.Flags().BoolVar(&check, "check", false, "report the cluster's health in the exit code, for scripts and monitoring")
	return c
}

// mayHideGroups is false only if authentication is known to be off.
func mayHideGroups(ctx context.Context, cl *client.Client) bool {
	var auth struct{ Enabled bool }
	doc, err := cl.Authentication(ctx)
	return err != nil || json.Unmarshal(doc, &auth) != nil || auth.Enabled
}

func writeBackup(w io.Writer, b *client.ClusterBackup) {
	point, checked := "no point is known yet", "not yet"
	if !b.Point.IsZero() {
		point = fmt.Sprintf("the newest point is %s old", time.Duration(b.AgeSeconds)*time.Second)
	}
	if !b.Checked.IsZero() {
		checked = b.Checked.UTC().Format(time.RFC3339)
	}
	fmt.Fprintf(w, "\nBackup (%s, by %s): %s.\n", b.When, b.Node, point)
	for _, line := range [][2]string{{"Folder:", b.Folder}, {"Checked:", checked}, {"Note:", b.Note}} {
		if line[1] != "" {
			fmt.Fprintf(w, "  %-8s %s\n", line[0], cli.Plain(line[1]))
		}
	}
}

func statusTable(w io.Writer, s *client.Status, hidden bool) error {
	nodes := cli.NewTable(w, "NODE", "STATUS", "CPU", "MEMORY FREE", "DISK FREE", "HTTP", "VERSION", "TZDATA", "HOLDS")
	for _, n := range s.Nodes {
		nodes.Add(n.Name, n.Status, percent(n.CPU), percent(n.MemoryFree), percent(n.DiskFree), n.HTTP, n.Version, n.TimeZones, heldTasks(n))
	}
	if err := nodes.Write(w); err != nil {
		return err
	}
	if s.Backup != nil {
		writeBackup(w, s.Backup)
	}
	if len(s.Groups) == 0 {
		text := "No groups yet: make one with lockstep group create."
		if hidden {
			text = "No groups that you may see: check your roles with lockstep auth status, or make one with lockstep group create."
		}
		_, err := fmt.Fprintln(w, "\n"+text)
		return errors.Join(err, cli.WriteTroubles(w, s.Troubles))
	}
	fmt.Fprintln(w)
	groups := cli.NewTable(w, "GROUP", "IS", "TOLERATES", "REVISION", "NODE", "ROLE", "STATUS", "AT", "LAG").
		Prefer("GROUP", "NODE", "ROLE", "STATUS", "IS", "LAG")
	for _, g := range s.Groups {
		name, is, spare, revision := g.Name, g.Status, tolerates(g.Tolerates), fmt.Sprint(g.Revision)
		if len(g.Partitions) == 0 {
			groups.Add(name, is, spare, revision, "", "", "", "", "")
		}
		for _, p := range g.Partitions {
			groups.Add(name, is, spare, revision, p.Node, p.Role, p.Status, p.Revision, p.Lag)
			name, is, spare, revision = "", "", "", ""
		}
	}
	if err := groups.Write(w); err != nil {
		return err
	}
	for _, g := range s.Groups {
		if c := g.SchemaChange; c != nil {
			if _, err := fmt.Fprintf(w, "\n%s: a change of schema version %d is under way since %s: %s\n", g.Name, c.Version, c.Started, c); err != nil {
				return err
			}
		}
	}
	return errors.Join(writePins(w, s.Groups), writeMoves(w, s), writeInDoubt(w, s), writeDivergences(w, s), cli.WriteTroubles(w, s.Troubles))
}

func writeMoves(w io.Writer, s *client.Status) error {
	if len(s.Moves) == 0 {
		return nil
	}
	var whole struct{ Moves []api.Move } // with their progress
	if err := client.Unmarshal(s.Raw, &whole); err != nil {
		return err
	}
	fmt.Fprintln(w)
	err := movetext.Table(w, whole.Moves)
	if len(s.Moves) >= api.MaxMovesInStatus {
		fmt.Fprintln(w, "There may be more: lockstep partition moves lists all.")
	}
	return err
}

// tolerates formats how many members may fail. Older versions don't report it.
func tolerates(members *int) string {
	switch {
	case members == nil:
		return ""
	case *members < 0:
		return "no updates"
	}
	return fmt.Sprint(*members)
}

func percent(share *float64) string {
	if share == nil {
		return ""
	}
	return fmt.Sprintf("%.0f%%", *share*100)
}

// heldTasks formats a node's tasks and the group it is dedicated to.
func heldTasks(n client.NodeStatus) string {
	text := strings.Join(n.Holds, " ")
	if n.Dedicated != "" {
		text = strings.TrimSpace("(kept for " + n.Dedicated + ") " + text)
	}
	const most = 60
	if len(text) > most {
		return text[:most] + "…"
	}
	return text
}

// writeDivergences prints current and past divergences of replicas, with advice.
func writeDivergences(w io.Writer, s *client.Status) error {
	for _, g := range s.Groups {
		for _, p := range g.Partitions {
			d := p.Divergence
			if d == nil {
				continue
			}
			what := "It is out of service and is being rebuilt from a good copy; keep its node running."
			switch {
			case p.Status != "diverged" && p.Role != "joining":
				what = "It was rebuilt from a good copy; unless that names the cause, look for it: " +
					"a failing disk or memory, changed files, another build of the program."
			case g.Status == api.HealthNoPrimary || g.Status == api.HealthNoQuorum:
				what = "It can't be rebuilt without a primary; if that lasts although all nodes run, see lockstep group recover " + g.Name + " --plan."
			}
			if _, err := fmt.Fprintf(w, "\nThe copy of %s on %s was found to differ at %s: %s. %s\nEvidence on %s: %s\n",
				g.Name, p.Node, d.Found.Format(time.RFC3339), d.Reason, what, p.Node, d.Evidence); err != nil {
				return err
			}
		}
	}
	return nil
}

// healthError turns a status into an exit code: cli.ExitUnavailable if a group can't accept
// writes, cli.ExitRefused if something else is wrong. Notices are no reason to wake anybody.
func healthError(s *client.Status) error {
	var refusing []string
	if s.Catalog.Status == "no_quorum" {
		refusing = append(refusing, "the cluster's catalog")
	}
	for i := range s.Groups {
		if !s.Groups[i].AcceptsWrites() {
			refusing = append(refusing, s.Groups[i].Name)
		}
	}
	if len(refusing) > 0 {
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("can't accept writes: %s", strings.Join(refusing, ", ")))
	}
	warnings := 0
	for _, t := range s.Troubles {
		if t.Severity != "notice" {
			warnings++
		}
	}
	switch warnings {
	case 0:
		return nil
	case 1:
		return cli.Exit(cli.ExitRefused, fmt.Errorf("there is a warning: %s", s.Troubles[0].What))
	}
	return cli.Exit(cli.ExitRefused, fmt.Errorf("there are %d warnings, the first: %s", warnings, s.Troubles[0].What))
}

// writeInDoubt prints the transactions across groups that are not applied yet.
func writeInDoubt(w io.Writer, s *client.Status) error {
	if len(s.InDoubt) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "IN DOUBT", "OWNER", "COORDINATOR", "GROUP", "STATUS", "SINCE", "EXPIRES", "HOLDS").
		Prefer("IN DOUBT", "OWNER", "STATUS")
	for _, d := range s.InDoubt {
		expires, holds := "", d.Rows
		if !d.Expires.IsZero() {
			expires = d.Expires.Format(time.RFC3339)
		}
		if len(holds) == 0 {
			holds = d.Tables
		}
		t.Add(d.ID, cmp.Or(d.Owner, "-"), d.Coordinator, d.Group, d.Status, d.Since.Format(time.RFC3339), expires, strings.Join(holds, ", "))
	}
	return t.Write(w)
}
