package placement

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/policy"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

const policyExplainHelp = `Show which node the policies choose for a task, and why: each candidate, the value of
each expression, the scores, and the unused policies.

The node that decides answers: the group's primary, or the catalog's leader for a copy.
To see what would happen, override a node's status with --node, or try a policy with --policy.

With --status no cluster is needed. The policies and the status come from files. The
status has the same format as in policy tests (lockstep policy test --help).`

func policyExplain(a *cli.App) *cobra.Command {
	var (
		conn                cli.Connection
		form                cli.Format
		status, group, file string
		nodes               []string
	)
	c := &cobra.Command{
		Use:   "explain (TASK [--group GROUP] [--policy FILE] | [FILE]... --status FILE)",
		Short: "Show which node the policies choose, and why",
		Long:  policyExplainHelp,
		Example: `  lockstep policy explain primary --group orders
  lockstep policy explain primary --group orders --node n1=unavailable --policy near-users.yaml
  lockstep policy explain near-users.yaml --status now.yaml --node 'n1={cpu: 0.9, partition: {lag: 3}}'`,
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case status != "" && (group != "" || file != ""):
			return cli.Usagef("with --status no cluster is asked: leave --group and --policy out, and give the policies' files")
		case status != "":
			return a.Runs(func(*cobra.Command, []string) error { return explainFiles(a, form, args, status, nodes) })(cmd, args)
		case len(args) != 1 || group == "" && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(args[0])):
			return cli.Usagef("give TASK and --group to ask the cluster, or --status to use a file")
		case group == "" && tasks.ValidName(args[0]) != nil:
			return cli.Usagef("--group is missing: only an application's task is found by its name alone")
		}
		return a.WithClient(&conn, "asking the node that decides", func(ctx context.Context, cl *client.Client, _ []string) error {
			return explainInCluster(ctx, a, cl, form, group, args[0], file, nodes)
		})(cmd, args)
	}
	conn.AddFlags(c)
	form.AddFlag(c)
	c.Flags().StringVar(&group, "group", "", "the `GROUP` that the task belongs to; an application's task doesn't need it")
	c.Flags().StringVar(&file, "policy", "", "assume that the policy in `FILE` is applied")
	c.Flags().StringVar(&status, "status", "", "the status of nodes, a `FILE`; - for standard input")
	c.Flags().StringArrayVar(&nodes, "node", nil, "assume `NODE=STATUS`, or NODE={field: value, …}; repeat for more")
	return c
}

func explainInCluster(ctx context.Context, a *cli.App, cl *client.Client, form cli.Format, group, task, file string, nodes []string) error {
	if _, err := overrides(nodes); err != nil {
		return err
	}
	var doc []byte
	if file != "" {
		src, err := a.Document("", file)
		if err != nil {
			return err
		}
		p, problems := policy.Parse(src)
		if problems != nil {
			return cli.Exit(cli.ExitRefused, cli.ProblemsOf(file, problems))
		}
		if doc, err = p.MarshalJSON(); err != nil {
			return err
		}
	}
	if group == "" {
		t, err := cl.Task(ctx, "", task)
		if client.HasCode(err, "not_found") {
			return cli.Usagef("there is no task %q: give --group to see where it would run, or --status to use a file", task)
		} else if err != nil {
			return err
		}
		group = t.Group
	}
	e, err := explainTask(ctx, cl, group, task, overridden(nodes), doc)
	if err != nil {
		return err
	}
	return a.Show(form, e.raw, func(w io.Writer) error {
		if e.Note != "" {
			fmt.Fprintf(w, "note: %s\n", cli.Plain(e.Note))
		}
		return explanationText(w, e.Explanation)
	})
}

// explainFiles explains without a cluster.
func explainFiles(a *cli.App, form cli.Format, files []string, status string, nodes []string) error {
	set, _, err := readPolicies(files)
	if err != nil {
		return err
	}
	src, err := a.Document("", status)
	if err != nil {
		return cli.Exit(cli.ExitUsage, err)
	}
	in, problems := policy.ParseInput(src)
	if problems != nil {
		return cli.Exit(cli.ExitUsage, cli.ProblemsOf(status, problems))
	}
	if len(nodes) > 0 {
		o, err := overrides(nodes)
		if err != nil {
			return err
		}
		if in, problems = o.Apply(in); problems != nil {
			return cli.Usagef("--node: %s", problems[0].Detail)
		}
	}
	_, e := set.Explain(in)
	return a.ShowValue(form, e, func(w io.Writer) error { return explanationText(w, e) })
}

// overridden converts the --node flags to YAML, one node per line.
func overridden(nodes []string) string {
	var doc strings.Builder
	for _, text := range nodes {
		name, is, _ := strings.Cut(text, "=")
		if !strings.HasPrefix(is, "{") {
			is = "{status: " + is + "}"
		}
		fmt.Fprintf(&doc, "  %q: %s\n", name, is)
	}
	return doc.String()
}

// overrides parses the --node flags.
func overrides(nodes []string) (policy.Overrides, error) {
	for _, text := range nodes {
		if name, _, ok := strings.Cut(text, "="); !ok || name == "" {
			return policy.Overrides{}, cli.Usagef("--node: write NODE=STATUS or NODE={field: value}, not %q", text)
		}
	}
	if len(nodes) == 0 {
		return policy.Overrides{}, nil
	}
	o, problems := policy.ParseOverrides([]byte(overridden(nodes)))
	var list []error
	for _, p := range problems {
		list = append(list, errors.New(strings.TrimPrefix(p.Pointer+": "+p.Detail, ": ")))
	}
	if list != nil {
		return o, cli.Usagef("--node: %w", errors.Join(list...))
	}
	return o, nil
}

// explanationText prints the choice, the candidates, their expressions and the unused policies.
func explanationText(w io.Writer, e *policy.Explanation) error {
	choice := chosen(e)
	fmt.Fprintf(w, "%s of %s: %s, by the policy %s\n  %s\n", cli.Plain(e.Task), cli.Plain(e.Group), cli.Plain(choice), cli.Plain(e.Policy), cli.Plain(e.Reason))
	if len(e.Candidates) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "NODE", "MAY HOLD IT", "SCORE", "WHY NOT")
	x := cli.NewTable(w, "NODE", "EXPRESSION", "WEIGHT", "VALUE", "POINTS")
	for _, c := range e.Candidates {
		t.Add(c.Node, map[bool]string{true: "yes", false: "no"}[c.Eligible], c.Score, c.Reason)
		for _, r := range c.Require {
			x.Add(c.Node, r.Expr, "required", valueOr(r.Value, r.Error), "")
		}
		for _, p := range c.Prefer {
			x.Add(c.Node, p.Expr, p.Weight, valueOr(p.Value, p.Error), p.Points)
		}
	}
	if err := t.Write(w); err != nil {
		return err
	}
	if x.Len() > 1 {
		fmt.Fprintln(w)
		if err := x.Write(w); err != nil {
			return err
		}
	}
	for i, n := range e.NotUsed {
		if i == 0 {
			fmt.Fprintln(w)
		}
		if _, err := fmt.Fprintf(w, "not used  %s: %s\n", cli.Plain(n.Policy), cli.Plain(n.Reason)); err != nil {
			return err
		}
	}
	return nil
}

func valueOr(v json.RawMessage, problem string) string {
	if problem != "" {
		return "fails: " + problem
	}
	return cli.Cell(v)
}

// clusterExplanation is an explanation and the node that gave it.
type clusterExplanation struct {
	*policy.Explanation
	Seen string `json:"seen_by"`
	Note string `json:"note"`

	raw json.RawMessage
}

// explainTask asks the cluster which node would hold a task. nodes has overrides in YAML, and doc
// is a draft policy in JSON.
func explainTask(ctx context.Context, cl *client.Client, group, task, nodes string, doc []byte) (*clusterExplanation, error) {
	question := fmt.Sprintf("group: %q\ntask: %q\n", group, task)
	if nodes != "" {
		question += "nodes:\n" + nodes
	}
	if doc != nil {
		question += "policy: " + strings.TrimSpace(string(doc)) + "\n"
	}
	raw, err := cl.Explain(ctx, []byte(question))
	if err != nil {
		return nil, err
	}
	e := &clusterExplanation{raw: raw}
	if err := json.Unmarshal(raw, e); err != nil {
		return nil, fmt.Errorf("the server's explanation can't be read: %w", err)
	}
	return e, nil
}

// chosen formats the chosen nodes.
func chosen(e *policy.Explanation) string {
	if len(e.Choices) > 0 {
		return strings.Join(e.Choices, ", ")
	}
	return orNobody(e.Choice)
}
