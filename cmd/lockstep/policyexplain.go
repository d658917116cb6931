package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/policy"
	"lockstep/router/client"
)

const policyExplainHelp = `Show which node the policies choose for a task, and why: each candidate, the value of
each expression, the scores, and the unused policies.

The group's primary answers, because it makes the decision. To see what would happen,
override a node's status with --node, or try a policy with --policy.

With --status no cluster is needed. The policies and the status come from files. The
status has the same format as in policy tests (lockstep policy test --help).`

func policyExplain(a *app) *cobra.Command {
	var (
		conn                connection
		form                format
		status, group, file string
		nodes               []string
	)
	c := &cobra.Command{
		Use:   "explain (TASK --group GROUP [--policy FILE] | [FILE]... --status FILE)",
		Short: "Show which node the policies choose, and why",
		Long:  policyExplainHelp,
		Example: `  lockstep policy explain primary --group orders
  lockstep policy explain primary --group orders --node n1=unavailable --policy near-users.yaml
  lockstep policy explain near-users.yaml --status now.yaml --node 'n1={cpu: 0.9, partition: {lag: 3}}'`,
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case status != "" && (group != "" || file != ""):
			return usagef("with --status no cluster is asked: leave --group and --policy out, and give the policies' files")
		case status != "":
			return a.runs(func(*cobra.Command, []string) error { return explainFiles(a, form, args, status, nodes) })(cmd, args)
		case group == "" || len(args) != 1:
			return usagef("give TASK and --group to ask the cluster, or --status to use a file")
		}
		return a.withClient(&conn, "asking the group's primary", func(ctx context.Context, cl *client.Client, _ []string) error {
			return explainInCluster(ctx, a, cl, form, group, args[0], file, nodes)
		})(cmd, args)
	}
	conn.flags(c)
	form.flag(c)
	c.Flags().StringVar(&group, "group", "", "the `GROUP` that the task belongs to")
	c.Flags().StringVar(&file, "policy", "", "assume that the policy in `FILE` is applied")
	c.Flags().StringVar(&status, "status", "", "the status of nodes, a `FILE`; - for standard input")
	c.Flags().StringArrayVar(&nodes, "node", nil, "assume `NODE=STATUS`, or NODE={field: value, …}; repeat for more")
	return c
}

func explainInCluster(ctx context.Context, a *app, cl *client.Client, form format, group, task, file string, nodes []string) error {
	if _, err := overrides(nodes); err != nil {
		return err
	}
	var doc []byte
	if file != "" {
		src, err := a.document("", file)
		if err != nil {
			return err
		}
		p, problems := policy.Parse(src)
		if problems != nil {
			return exit(exitRefused, problemsOf(file, problems))
		}
		if doc, err = p.MarshalJSON(); err != nil {
			return err
		}
	}
	e, err := explainTask(ctx, cl, group, task, overridden(nodes), doc)
	if err != nil {
		return err
	}
	return a.show(form, e.raw, func(w io.Writer) error {
		if e.Note != "" {
			fmt.Fprintf(w, "note: %s\n", plain(e.Note))
		}
		return explanationText(w, e.Explanation)
	})
}

// explainFiles explains without a cluster.
func explainFiles(a *app, form format, files []string, status string, nodes []string) error {
	e, err := explainOffline(a, files, status, nodes)
	if err != nil {
		return err
	}
	return a.showValue(form, e, func(w io.Writer) error { return explanationText(w, e) })
}

func explainOffline(a *app, files []string, status string, nodes []string) (*policy.Explanation, error) {
	set, _, err := readPolicies(files)
	if err != nil {
		return nil, err
	}
	src, err := a.document("", status)
	if err != nil {
		return nil, exit(exitUsage, err)
	}
	in, problems := policy.ParseInput(src)
	if problems != nil {
		return nil, exit(exitUsage, problemsOf(status, problems))
	}
	if len(nodes) > 0 {
		o, err := overrides(nodes)
		if err != nil {
			return nil, err
		}
		if in, problems = o.Apply(in); problems != nil {
			return nil, usagef("--node: %s", problems[0].Detail)
		}
	}
	_, e := set.Explain(in)
	return e, nil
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
			return policy.Overrides{}, usagef("--node: write NODE=STATUS or NODE={field: value}, not %q", text)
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
		return o, usagef("--node: %w", errors.Join(list...))
	}
	return o, nil
}

// explanationText prints the choice, the candidates, their expressions and the unused policies.
func explanationText(w io.Writer, e *policy.Explanation) error {
	choice := chosen(e)
	fmt.Fprintf(w, "%s of %s: %s, by the policy %s\n  %s\n", plain(e.Task), plain(e.Group), plain(choice), plain(e.Policy), plain(e.Reason))
	if len(e.Candidates) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w, "NODE", "MAY HOLD IT", "SCORE", "WHY NOT")
	x := newTable(w, "NODE", "EXPRESSION", "WEIGHT", "VALUE", "POINTS")
	expressions := false
	for _, c := range e.Candidates {
		t.add(c.Node, map[bool]string{true: "yes", false: "no"}[c.Eligible], c.Score, c.Reason)
		for _, r := range c.Require {
			x.add(c.Node, r.Expr, "required", valueOr(r.Value, r.Error), "")
			expressions = true
		}
		for _, p := range c.Prefer {
			x.add(c.Node, p.Expr, p.Weight, valueOr(p.Value, p.Error), p.Points)
			expressions = true
		}
	}
	if err := t.write(w); err != nil {
		return err
	}
	if expressions {
		fmt.Fprintln(w)
		if err := x.write(w); err != nil {
			return err
		}
	}
	for i, n := range e.NotUsed {
		if i == 0 {
			fmt.Fprintln(w)
		}
		if _, err := fmt.Fprintf(w, "not used  %s: %s\n", plain(n.Policy), plain(n.Reason)); err != nil {
			return err
		}
	}
	return nil
}

func valueOr(v json.RawMessage, problem string) string {
	if problem != "" {
		return "fails: " + problem
	}
	return cell(v)
}
