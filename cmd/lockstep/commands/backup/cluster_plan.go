package backup

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
)

// clusterPlan is a point of a cluster's backup, and what a restore makes of it.
type clusterPlan struct {
	set         *clusterbackup.Set
	point       *clusterbackup.Point
	contents    *clusterbackup.Contents
	earlier     []clusterbackup.Folder // of this cluster, which end before the point
	lacks       []string               // the groups that it should have, and doesn't
	leftOut     []string               // also those whose absence is no fault, such as new ones
	siblings    []string               // the cluster's other folders that reach beyond the point
	knownDamage int                    // counts the damaged files that the user was told of

	Place          string      `json:"place"`
	Point          time.Time   `json:"point"`
	Groups         []groupPlan `json:"groups"`
	Authentication bool        `json:"authentication"`
	Tokens         int         `json:"tokens"`
	Roles          int         `json:"roles"`
	Policies       int         `json:"policies"`
	Tasks          int         `json:"tasks"`
	Notes          []string    `json:"notes"`
	// Unmet lists the groups for which the policies allow too few nodes.
	Unmet []unmetPolicy `json:"unmet_policies,omitempty"`
	// Revocations are the later losses of access that stay in force. Revived are those that a flag undoes.
	Revocations []string `json:"revocations,omitempty"`
	Revived     []string `json:"revived,omitempty"`
	// Token is that of an admin that the restore has created.
	Token string `json:"token,omitempty"`
}

type groupPlan struct {
	clusterbackup.Group
	Bytes  int64 `json:"bytes"`
	Copies int   `json:"copies"`
}

// parseAt reads the flag --at of a cluster's backup. It is zero for the newest point.
func parseAt(text string) (at time.Time, err error) {
	if at, err = time.Parse(time.RFC3339, text); err != nil && text != "" {
		return at, cli.Usagef("--at: write a time such as 2026-01-31T12:00:00Z")
	}
	return at, nil
}

// newClusterPlan checks that all files of a point are there, and reads its catalog. dir is for temporary files.
func newClusterPlan(ctx context.Context, a *cli.App, set *clusterbackup.Set, p *clusterbackup.Point, dir string) (*clusterPlan, error) {
	defer a.Waiting("reading the catalog's backup")()
	c, err := readCatalog(ctx, set, p, dir)
	if err != nil {
		return nil, err
	}
	p = withoutStrangers(p, c)
	plan := &clusterPlan{
		set: set, point: p, contents: c, Place: set.Place(), Point: p.Time, Groups: []groupPlan{}, Authentication: c.Directory().On,
		Tokens: len(c.Rows["callers"]), Roles: len(c.Rows["roles"]), Policies: len(c.Rows["policies"]), Tasks: len(c.Rows["tasks"]), Notes: []string{},
	}
	for _, g := range p.Groups {
		if g.Name == catalog.SystemGroup {
			continue
		}
		bytes, err := set.Bytes(ctx, g)
		if err != nil {
			return nil, err
		}
		voters := slices.DeleteFunc(c.VotingReplicas(g.Name), func(r catalog.Replica) bool { return r.Leaving || r.Replaces != 0 })
		row, _ := c.Group(g.Name)
		plan.Groups = append(plan.Groups, groupPlan{g, bytes, max(len(voters), row.Votes, 1)})
		if g.WaitsFor != "" {
			plan.note("%s: %s after %s are left out. One of them is across groups, and the backup of %s lacks its part.",
				g.Name, cli.Counted(g.LeftOut, "saved transaction"), timeText(g.Time.UnixMilli()), g.WaitsFor)
		}
	}
	plan.noteGaps()
	plan.noteOthers()
	return plan, nil
}

func (plan *clusterPlan) note(format string, args ...any) {
	plan.Notes = append(plan.Notes, fmt.Sprintf(format, args...))
}

// fit adapts the plan to the new cluster's nodes, and notes what that loses.
func (plan *clusterPlan) fit(nodes []string, voting int) {
	for i := range plan.Groups {
		if g := &plan.Groups[i]; g.Copies > voting {
			plan.note("%s had %s, and gets %d. Add nodes and copies later.", g.Name, cli.Counted(g.Copies, "copy"), voting)
			g.Copies = voting
		}
	}
	for _, p := range plan.contents.Policies {
		for _, old := range plan.contents.Nodes {
			if named := regexp.MustCompile(`['"]` + regexp.QuoteMeta(old.Name) + `\\?['"]`); named.MatchString(p.Document) && !slices.Contains(nodes, old.Name) {
				plan.note("The policy %s names the node %s, which this cluster doesn't have. Change it before you resume.", p.Name, old.Name)
				break
			}
		}
	}
	for _, t := range plan.contents.Tasks {
		if t.Definition.Mirror != nil {
			plan.note("The mirror %s may have transactions that the backup lacks. So it also waits for lockstep mirror resume %[1]s, which loads it again.", t.Name)
		}
	}
	if plan.contents.TokenRequired {
		plan.note("Further nodes need a join token, as in the original. Create one with lockstep node token create.")
	}
	plan.note("Nodes and their labels, standby copies and sites, join tokens and the audit log are not restored.")
}

// each passes the recordings of some groups to use, and shows the progress.
func (plan *clusterPlan) each(ctx context.Context, a *cli.App, doing string, groups []groupPlan, use func(g groupPlan, recording io.Reader) error) error {
	for i, g := range groups {
		row, _ := plan.contents.Group(g.Name)
		plan.set.Read.Store(0)
		stop := progress(a, func() string {
			return fmt.Sprintf("%s %s (%d of %d): %d%% of %s", doing, g.Name, i+1, len(groups), min(100*plan.set.Read.Load()/max(g.Bytes, 1), 100), sizeText(uint64(g.Bytes)))
		})
		var err error
		failed := plan.set.AroundDamage(func() error {
			recording, done := clusterbackup.Produce(func(w io.Writer) error { return plan.set.Record(ctx, g.Group, row.Recorded(), w) })
			err = use(g, recording)
			return done()
		})
		if stop(); failed != nil {
			return failed // it names the file
		} else if err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
	}
	damage := plan.set.Damage()
	noteDamage(a.Err, damage[plan.knownDamage:])
	plan.knownDamage = len(damage)
	return nil
}

func discard(_ groupPlan, recording io.Reader) error {
	_, err := io.Copy(io.Discard, recording)
	return err
}

func (plan *clusterPlan) write(w io.Writer) error {
	head := cli.NewTable(w)
	head.Add("backup", plan.Place)
	head.Add("point", timeText(plan.Point.UnixMilli()))
	head.Add("catalog", strings.Join([]string{cli.Counted(plan.Tokens, "token"), cli.Counted(plan.Roles, "role"), cli.Counted(plan.Policies, "policy"),
		cli.Counted(plan.Tasks, "task")}, ", ")+"; authentication is "+map[bool]string{true: "on", false: "off"}[plan.Authentication])
	t := cli.NewTable(w, "GROUP", "COPIES", "SIZE", "AS OF")
	for _, g := range plan.Groups {
		t.Add(g.Name, g.Copies, sizeText(uint64(g.Bytes)), timeText(g.Time.UnixMilli()))
	}
	err := head.Write(w)
	if fmt.Fprintln(w); err == nil && len(plan.Groups) > 0 {
		err = t.Write(w)
	}
	if err == nil && len(plan.Notes) > 0 {
		_, err = fmt.Fprintf(w, "\n%s\n", strings.Join(plan.Notes, "\n"))
	}
	return err
}
