package placement

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/movetext"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/client"
)

const policyApplyHelp = `Store policies from YAML or JSON files (- is standard input). Each replaces the policy
with the same name; the others stay.

--dry-run stores nothing. It checks the documents and shows for each affected task
whether it would move, and why. It also shows the first moves of copies.

A policy that no node could ever satisfy is refused with the reason. So is one that reads
a label that no node has, unless future_labels names it. A change that ends a require
for the copies of a group needs --lifts=allow.`

func policyApply(a *cli.App) *cobra.Command {
	var (
		conn   cli.Connection
		form   cli.Format
		files  []string
		option client.PolicyOptions
	)
	c := &cobra.Command{
		Use:   "apply (FILE | -f FILE)...",
		Short: "Store policies, or show what they would change",
		Long:  policyApplyHelp,
		Example: `  lockstep policy apply -f near-users.yaml --dry-run
  lockstep policy apply near-users.yaml nightly-backup.yaml`,
	}
	c.RunE = a.WithClient(&conn, "applying the policies", func(ctx context.Context, cl *client.Client, args []string) error {
		files := append(files, args...)
		if len(files) == 0 {
			return cli.Usagef("give the policy's file (- is standard input)")
		}
		list, err := documentsOfPolicies(a, files)
		if err != nil {
			return err
		}
		for i := range list {
			if err := applyPolicy(ctx, a, cl, form, &list[i], option); err != nil {
				return err
			}
		}
		return nil
	})
	conn.AddFlags(c)
	form.AddFlag(c)
	c.Flags().StringSliceVarP(&files, "file", "f", nil, "a policy's `FILE`; repeat for more")
	c.Flags().BoolVar(&option.DryRun, "dry-run", false, "show what would change, and change nothing")
	c.Flags().StringVar(&option.IfMatch, "if-match", "", "only if the policy's current version has this `ETAG`")
	command.LiftsFlag(c, &option.AllowLifts)
	return c
}

type policyFile struct {
	name string
	doc  []byte
}

// documentsOfPolicies reads all files before any of them is applied.
func documentsOfPolicies(a *cli.App, files []string) (list []policyFile, err error) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		return nil, err
	}
	var wrong []error
	for _, file := range files {
		src, err := a.Document("", file)
		if err != nil {
			return nil, err
		}
		p, problems := compiler.Read(src)
		if problems != nil {
			wrong = append(wrong, cli.ProblemsOf(file, problems))
			continue
		}
		list = append(list, policyFile{p.Name, src})
	}
	if wrong != nil {
		return nil, cli.Exit(cli.ExitRefused, errors.Join(wrong...))
	}
	return list, nil
}

func applyPolicy(ctx context.Context, a *cli.App, cl *client.Client, form cli.Format, f *policyFile, o client.PolicyOptions) error {
	done, err := cl.PutPolicy(ctx, f.name, f.doc, o)
	if err != nil {
		return err
	}
	var effects []policyEffect
	var moves []api.Move
	raw := done.Raw
	if o.DryRun {
		if effects, err = effectsOf(ctx, a, cl, f.name, done.Document); err != nil {
			return err
		}
		if moves, err = movesUnder(ctx, cl, done.Document); err != nil {
			return err
		}
		if raw, err = withEffects(done.Raw, effects, moves); err != nil {
			return err
		}
	}
	return a.Show(form, raw, func(w io.Writer) error {
		fmt.Fprintln(w, appliedText(done))
		for _, warning := range done.Warnings {
			fmt.Fprintln(w, "  warning:", cli.Plain(warning))
		}
		for _, lift := range done.Lifts {
			fmt.Fprintln(w, "  lifts:", cli.Plain(lift))
		}
		if !o.DryRun {
			return nil
		}
		var about struct{ Task string }
		_ = json.Unmarshal(done.Document, &about) // the node has accepted it
		if len(moves) == 0 && about.Task == policy.TaskCopy {
			_, err := fmt.Fprintln(w, "\nit would move no copy now")
			return err
		}
		if len(moves) == 0 {
			return effectTable(w, effects)
		}
		if len(effects) > 0 {
			if err := effectTable(w, effects); err != nil {
				return err
			}
		}
		fmt.Fprint(w, "\nthese would be the groups' first moves:\n\n")
		return movetext.Table(w, moves)
	})
}

// movesUnder returns the moves that a policy would cause or change. Earlier versions move nothing by themselves.
func movesUnder(ctx context.Context, cl *client.Client, doc json.RawMessage) ([]api.Move, error) {
	all, err := command.Decode[api.Moves](cl.ExplainMoves(ctx, client.MovesQuestion{Policy: doc}))
	if client.HasCode(err, "not_found") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	present, err := command.Decode[api.Moves](cl.Moves(ctx))
	happensAnyway := func(m api.Move) bool {
		return slices.ContainsFunc(present.Moves, func(o api.Move) bool {
			isSame := o.Group == m.Group && o.From == m.From && o.To == m.To
			return isSame && o.Rests == m.Rests // applying a policy ends some rests
		})
	}
	return slices.DeleteFunc(all.Moves, happensAnyway), err
}

// withEffects adds the effects on tasks and copies to a dry run's response.
func withEffects(raw json.RawMessage, effects []policyEffect, moves []api.Move) (json.RawMessage, error) {
	var doc map[string]any
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, err
	}
	doc["tasks"] = effects
	if len(moves) > 0 {
		doc["moves"] = moves
	}
	return json.Marshal(doc)
}

func appliedText(p *client.PolicyApplied) string {
	verb := "is unchanged"
	switch {
	case p.Created && p.DryRun:
		verb = "would be created"
	case p.Changed && p.DryRun:
		verb = "would be changed"
	case p.Created:
		verb = "was created"
	case p.Changed:
		verb = "was changed"
	}
	text := fmt.Sprintf("policy %s %s", cli.Plain(p.Policy), verb)
	if p.Version != 0 && !p.DryRun {
		text += fmt.Sprintf(", version %d", p.Version)
	}
	return text
}

// maxEffects limits the tasks in a dry run, because each needs two requests.
const maxEffects = 200

// policyEffect is what a policy would change for a task.
type policyEffect struct {
	Group  string `json:"group"`
	Task   string `json:"task"`
	Policy string `json:"policy"` // the policy that would decide
	Holder string `json:"holder"`
	Now    string `json:"now"`  // the choice of the current policies
	Then   string `json:"then"` // the choice with the new policy
	Why    string `json:"why"`
}

// effectsOf compares each task's holder with and without a policy. It omits tasks that the policy
// doesn't decide.
func effectsOf(ctx context.Context, a *cli.App, cl *client.Client, name string, doc json.RawMessage) ([]policyEffect, error) {
	list, _, err := cl.Tasks(ctx, "")
	if err != nil {
		return nil, err
	}
	effects := []policyEffect{}
	for i := range list {
		if i == maxEffects {
			fmt.Fprintf(a.Err, "lockstep: warning: the dry run covers only the first %d of %d tasks; check the others with lockstep policy explain\n", maxEffects, len(list))
			break
		}
		then, err := explainTask(ctx, cl, list[i].Group, list[i].Task, "", doc)
		if err != nil {
			return nil, err
		}
		now, err := explainTask(ctx, cl, list[i].Group, list[i].Task, "", nil)
		if err != nil {
			return nil, err
		}
		if then.Policy != name && now.Policy != name {
			continue
		}
		effects = append(effects, policyEffect{list[i].Group, list[i].Task, then.Policy, then.Holder, chosen(now.Explanation), chosen(then.Explanation), then.Reason})
	}
	return effects, nil
}

func effectTable(w io.Writer, effects []policyEffect) error {
	if len(effects) == 0 {
		_, err := fmt.Fprintln(w, "\nit would not apply to any existing task")
		return err
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "TASK", "GROUP", "HOLDER", "WOULD BE", "BY", "WHY")
	for _, e := range effects {
		then := e.Then
		if e.Then == e.Now {
			then = "no change"
		}
		t.Add(e.Task, e.Group, orNobody(e.Holder), then, e.Policy, e.Why)
	}
	return t.Write(w)
}
