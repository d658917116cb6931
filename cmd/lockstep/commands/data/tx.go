package data

import (
	"bytes"
	"cmp"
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
	"lockstep/router/client"
)

// txFlags are the flags of lockstep tx.
type txFlags struct {
	cli.Connection
	format  cli.Format
	file    string
	id      string
	outcome string
	owner   string
	across  string
	hold    string
	commit  string
	abort   string
	stream  bool
	ordered bool
	quiet   bool
	dryRun  bool
	trace   bool
}

func txCommand(a *cli.App) *cobra.Command {
	f := &txFlags{}
	c := &cobra.Command{
		Use:   "tx GROUP [DOCUMENT | PROCEDURE [NAME=TEXT | NAME:=JSON]…]",
		Short: "Send transactions and show their outcomes",
		Long: `Send a transaction to a group and wait for its outcome. Give a procedure with its
params, a JSON document, or a file. The command generates an id unless --id or the
document has one, so the transaction runs once even if it is retried. Resending the same
document with the same id is safe and returns the recorded outcome, but only for its
sender: another caller's id is another transaction. --outcome looks among your own ids.
With --owner, an admin looks among those of another caller.

With --stream each input line is a transaction. The answers are printed in the same
order, one per line.

With --across the file has parts in several groups, and all of them happen or none.
GROUP coordinates them; the default is the first part's group. With --hold they are only
prepared, until --commit or --abort.

With --dry-run the transaction runs on a snapshot and writes nothing. You see its result
or abort, the rows, messages and delayed calls that it would write, and its cost. --trace
adds each step's values. You need the right to read all rows of the tables that it uses.

Exit codes: 0 done as asked, 1 aborted or refused, 3 unavailable or unknown.`,
		Example: `  lockstep tx bank transfer from=alice to=bob amount:=30
  lockstep tx bank '{"procedure": "transfer", "params": {"from": "alice", "to": "bob", "amount": 30}}'
  lockstep tx bank --file transaction.json --id order-1042
  lockstep tx bank --stream --file transfers.ndjson > answers.ndjson
  lockstep tx bank transfer from=alice to=bob amount:=30 --dry-run --trace
  lockstep tx bank --outcome order-1042
  lockstep tx bank --outcome order-1042 --owner shop
  lockstep tx --across payment.json --id order-7 --hold 30s
  lockstep tx eu --commit order-7`,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.across != "" {
				return nil
			}
			if len(args) == 0 && f.commit+f.abort+f.outcome != "" {
				return cli.Usagef("name the group that the transaction was sent to: lockstep tx GROUP …")
			}
			return cobra.MinimumNArgs(1)(cmd, args)
		},
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runTx(a, cmd, f, "", nil)
			}
			return runTx(a, cmd, f, args[0], args[1:])
		}),
	}
	f.Connection.AddFlags(c)
	f.format.AddFlag(c)
	c.Flags().StringVarP(&f.file, "file", "f", "", "read the document or the lines from `FILE`; - is standard input")
	c.Flags().StringVar(&f.id, "id", "", "the transaction's id, 1 to 255 printable characters (default: a new one)")
	c.Flags().StringVar(&f.outcome, "outcome", "", "send nothing, ask for the outcome of the transaction `ID`")
	c.Flags().StringVar(&f.owner, "owner", "", "with --outcome, for admins: the `NAME` of the caller that sent it (default: you)")
	c.Flags().StringVar(&f.across, "across", "", "send the transaction across groups in `FILE`; - is standard input")
	c.Flags().StringVar(&f.hold, "hold", "", "with --across: only prepare it, and abort it after `DURATION`")
	c.Flags().StringVar(&f.commit, "commit", "", "commit the prepared transaction `ID`")
	c.Flags().StringVar(&f.abort, "abort", "", "abort the prepared transaction `ID`")
	c.Flags().BoolVar(&f.stream, "stream", false, "send each line of --file (default standard input) as a transaction")
	c.Flags().BoolVar(&f.ordered, "ordered", false, "with --stream: one after another, ending at the first refusal")
	c.Flags().BoolVar(&f.quiet, "quiet", false, "with --stream: show only what did not commit")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "write nothing, and show what the transaction would do")
	c.Flags().BoolVar(&f.trace, "trace", false, "with --dry-run: show each step's values")
	return c
}

func runTx(a *cli.App, cmd *cobra.Command, f *txFlags, group string, args []string) error {
	sends := len(args) > 0 || f.file != "" || f.stream
	switch {
	case len(slices.DeleteFunc([]string{f.across, f.commit, f.abort, f.outcome}, func(s string) bool { return s == "" })) > 1:
		return cli.Usagef("give only one of --across, --commit, --abort and --outcome")
	case cmd.Flags().Changed("owner") && (f.outcome == "" || f.owner == ""):
		return cli.Usagef("--owner needs --outcome and a name: lockstep tx GROUP --outcome ID --owner NAME")
	case cmd.Flags().Changed("as-user") && !f.dryRun && f.outcome == "":
		return cli.Usagef("--as-user can't write: add --dry-run")
	case f.trace && !f.dryRun:
		return cli.Usagef("--trace needs --dry-run")
	case f.dryRun && (f.stream || f.across+f.commit+f.abort+f.outcome != ""):
		return cli.Usagef("--dry-run takes one transaction in one group: it doesn't work with --stream, --across, --commit, --abort or --outcome")
	case f.across != "" && sends:
		return cli.Usagef("--across reads its own file: leave out the document, --file and --stream")
	case f.across == "" && f.hold != "":
		return cli.Usagef("--hold needs --across")
	case f.commit+f.abort != "" && (sends || f.id != ""):
		return cli.Usagef("--commit and --abort take only an id: leave out the document, --file, --id and --stream")
	case f.outcome != "" && (sends || f.id != ""):
		return cli.Usagef("--outcome sends nothing: leave out the document, --file, --id and --stream")
	case f.stream && (len(args) > 0 || f.id != ""):
		return cli.Usagef("--stream takes its lines from --file or standard input: leave out the document and --id")
	case !f.stream && (f.ordered || f.quiet):
		return cli.Usagef("--ordered and --quiet need --stream")
	}
	cl, err := f.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	if f.stream {
		return streamTx(cmd.Context(), a, cl, f, group)
	}
	ctx, cancel := f.Context(cmd)
	defer cancel()
	if f.dryRun {
		return dryRunTx(ctx, a, cl, f, group, args)
	}
	if f.outcome != "" {
		o, err := lookUpTx(ctx, cl, f, group)
		if err != nil {
			return err
		}
		return showOutcome(ctx, a, cl, f.format, group, o)
	}
	o, err := sendTx(ctx, a, cl, f, group, args)
	if err != nil {
		return showAbort(a, f.format, err)
	}
	return showOutcome(ctx, a, cl, f.format, group, o)
}

func lookUpTx(ctx context.Context, cl *client.Client, f *txFlags, group string) (*client.Outcome, error) {
	if f.owner != "" {
		return cl.OutcomeOf(ctx, group, f.owner, f.outcome)
	}
	return cl.Outcome(ctx, group, f.outcome)
}

// sendTx sends a transaction, or the decision about one.
func sendTx(ctx context.Context, a *cli.App, cl *client.Client, f *txFlags, group string, args []string) (_ *client.Outcome, err error) {
	var doc []byte
	var first string
	if f.across != "" {
		doc, first, err = acrossDocument(a, f)
	} else if f.commit+f.abort == "" {
		doc, err = transactionOf(a, args, f.file)
	}
	if err != nil {
		return nil, err
	}
	defer a.Waiting("waiting for the outcome")()
	switch {
	case f.commit != "":
		return cl.Commit(ctx, group, f.commit)
	case f.abort != "":
		return cl.Abort(ctx, group, f.abort)
	}
	return cl.Transact(ctx, cmp.Or(group, first), doc, f.id)
}

// transactionOf builds the document from an argument, a file, or a procedure name and params.
func transactionOf(a *cli.App, args []string, file string) ([]byte, error) {
	if len(args) == 0 {
		return a.Document("", file)
	}
	first := strings.TrimSpace(args[0])
	if first == "-" || strings.HasPrefix(first, "{") {
		if len(args) > 1 {
			return nil, cli.Usagef("put the params in the document, or give a procedure's name instead")
		}
		return a.Document(first, file)
	}
	if file != "" {
		return nil, cli.Usagef("give a procedure or --file, not both")
	}
	params, err := cli.ParseParams(args[1:])
	if err != nil {
		return nil, err
	}
	doc, err := json.Marshal(map[string]any{"procedure": first, "params": params})
	if err != nil {
		return nil, fmt.Errorf("writing the document: %w", err)
	}
	return doc, nil
}

func showOutcome(ctx context.Context, a *cli.App, cl *client.Client, f cli.Format, group string, o *client.Outcome) error {
	return a.Show(f, o.Raw, func(w io.Writer) error {
		if a.ArrangesData() {
			orderOutcome(ctx, cl, cmp.Or(o.Group, group), o)
		}
		t := cli.NewTable(w)
		t.Add("status", o.Status)
		t.Add("id", o.ID)
		if o.Revision > 0 {
			t.Add("revision", o.Revision)
		}
		if len(o.Parts) > 0 {
			t.Add("coordinator", o.Group)
		}
		if !o.Expires.IsZero() {
			t.Add("expires", o.Expires.Format(time.RFC3339))
		}
		if o.Part != nil {
			t.Add("part", *o.Part)
		}
		if o.Code != "" {
			t.Add("code", o.Code)
			if o.Step != "" || len(o.Parts) == 0 {
				t.Add("step", o.Step)
			}
			t.Add("message", o.Message)
		}
		if len(o.Result) > 0 {
			t.Add("result", cli.Cell(o.Result))
		}
		for _, text := range o.Warnings {
			t.Add("warning", text)
		}
		return errors.Join(t.Write(w), writeParts(w, o))
	})
}

// showAbort prints a refusal as JSON or YAML if that was requested, and keeps its exit code.
func showAbort(a *cli.App, f cli.Format, err error) error {
	var p *client.Problem
	if f == cli.FormatTable || !errors.As(err, &p) || len(p.Raw) == 0 {
		return err
	}
	if e := a.Show(f, p.Raw, nil); e != nil {
		return e
	}
	return cli.Exit(cli.ExitCode(err), nil)
}

// acrossDocument reads the file of --across and adds --hold. It also returns the first part's group.
func acrossDocument(a *cli.App, f *txFlags) (doc []byte, first string, err error) {
	if doc, err = a.Document("", f.across); err != nil {
		return nil, "", err
	}
	name := f.across
	if name == "-" {
		name = "standard input"
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(doc, &fields); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			line := 1 + bytes.Count(doc[:max(syntax.Offset-1, 0)], []byte("\n"))
			return nil, "", cli.Usagef("%s is not JSON: line %d: %v", name, line, err)
		}
		return nil, "", cli.Usagef(`%s is not a JSON object: write {"parts": […]}`, name)
	}
	var parts []struct{ Group string }
	if json.Unmarshal(fields["parts"], &parts) != nil || len(parts) == 0 || parts[0].Group == "" {
		return nil, "", cli.Usagef(`%s needs a list of parts, each with its group: {"parts": [{"group": "eu", "procedure": …}, …]}`, name)
	}
	if f.id != "" && fields["id"] != nil {
		var own string
		if json.Unmarshal(fields["id"], &own) != nil || own != f.id {
			return nil, "", cli.Usagef("%s has another id: leave out --id", name)
		}
	}
	if f.hold != "" {
		if fields["hold"] != nil {
			return nil, "", cli.Usagef("%s already has a hold: leave out --hold", name)
		}
		fields["hold"], _ = json.Marshal(f.hold) // text can always be encoded
		doc, err = json.Marshal(fields)
	}
	return doc, parts[0].Group, err
}

// writeParts prints the parts of a transaction across groups.
func writeParts(w io.Writer, o *client.Outcome) error {
	if len(o.Parts) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "PART", "GROUP", "AS", "REVISION", "RESULT")
	for i, p := range o.Parts {
		revision, result := "", ""
		if p.Revision > 0 {
			revision = fmt.Sprint(p.Revision)
		}
		if len(p.Result) > 0 {
			result = cli.Cell(p.Result)
		}
		t.Add(i, p.Group, p.As, revision, result)
	}
	return t.Write(w)
}
