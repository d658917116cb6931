package main

import (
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
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"lockstep/router/client"
)

// txFlags are the flags of lockstep tx.
type txFlags struct {
	connection
	format  format
	file    string
	id      string
	outcome string
	across  string
	hold    string
	commit  string
	abort   string
	stream  bool
	ordered bool
	quiet   bool
}

func txCommand(a *app) *cobra.Command {
	f := &txFlags{}
	c := &cobra.Command{
		Use:   "tx GROUP [DOCUMENT | PROCEDURE [NAME=TEXT | NAME:=JSON]…]",
		Short: "Send transactions and show their outcomes",
		Long: `Send a transaction to a group and wait for its outcome. Give a procedure with its
params, a JSON document, or a file. The command generates an id unless --id or the
document has one, so the transaction runs once even if it is retried. Resending the same
document with the same id is safe and returns the recorded outcome.

With --stream each input line is a transaction. The answers are printed in the same
order, one per line.

With --across the file has parts in several groups, and all of them happen or none.
GROUP coordinates them; the default is the first part's group. With --hold they are only
prepared, until --commit or --abort.

Exit codes: 0 done as asked, 1 aborted or refused, 3 unavailable or unknown.`,
		Example: `  lockstep tx bank transfer from=alice to=bob amount:=30
  lockstep tx bank '{"procedure": "transfer", "params": {"from": "alice", "to": "bob", "amount": 30}}'
  lockstep tx bank --file transaction.json --id order-1042
  lockstep tx bank --stream --file transfers.ndjson > answers.ndjson
  lockstep tx bank --outcome order-1042
  lockstep tx --across payment.json --id order-7 --hold 30s
  lockstep tx eu --commit order-7`,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.across != "" {
				return nil
			}
			if len(args) == 0 && f.commit+f.abort+f.outcome != "" {
				return usagef("name the group that the transaction was sent to: lockstep tx GROUP …")
			}
			return cobra.MinimumNArgs(1)(cmd, args)
		},
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runTx(a, cmd, f, "", nil)
			}
			return runTx(a, cmd, f, args[0], args[1:])
		}),
	}
	f.connection.flags(c)
	f.format.flag(c)
	c.Flags().StringVarP(&f.file, "file", "f", "", "read the document or the lines from `FILE`; - is standard input")
	c.Flags().StringVar(&f.id, "id", "", "the transaction's id, 1 to 255 printable characters (default: a new one)")
	c.Flags().StringVar(&f.outcome, "outcome", "", "send nothing, ask for the outcome of the transaction `ID`")
	c.Flags().StringVar(&f.across, "across", "", "send the transaction across groups in `FILE`; - is standard input")
	c.Flags().StringVar(&f.hold, "hold", "", "with --across: only prepare it, and abort it after `DURATION`")
	c.Flags().StringVar(&f.commit, "commit", "", "commit the prepared transaction `ID`")
	c.Flags().StringVar(&f.abort, "abort", "", "abort the prepared transaction `ID`")
	c.Flags().BoolVar(&f.stream, "stream", false, "send each line of --file (default standard input) as a transaction")
	c.Flags().BoolVar(&f.ordered, "ordered", false, "with --stream: one after another, ending at the first refusal")
	c.Flags().BoolVar(&f.quiet, "quiet", false, "with --stream: show only what did not commit")
	return c
}

func runTx(a *app, cmd *cobra.Command, f *txFlags, group string, args []string) error {
	sends := len(args) > 0 || f.file != "" || f.stream
	switch {
	case len(slices.DeleteFunc([]string{f.across, f.commit, f.abort, f.outcome}, func(s string) bool { return s == "" })) > 1:
		return usagef("give only one of --across, --commit, --abort and --outcome")
	case f.across != "" && sends:
		return usagef("--across reads its own file: leave out the document, --file and --stream")
	case f.across == "" && f.hold != "":
		return usagef("--hold needs --across")
	case f.commit+f.abort != "" && (sends || f.id != ""):
		return usagef("--commit and --abort take only an id: leave out the document, --file, --id and --stream")
	case f.outcome != "" && (sends || f.id != ""):
		return usagef("--outcome sends nothing: leave out the document, --file, --id and --stream")
	case f.stream && (len(args) > 0 || f.id != ""):
		return usagef("--stream takes its lines from --file or standard input: leave out the document and --id")
	case !f.stream && (f.ordered || f.quiet):
		return usagef("--ordered and --quiet need --stream")
	}
	cl, err := f.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	if f.stream {
		return streamTx(cmd.Context(), a, cl, f, group)
	}
	ctx, cancel := f.context(cmd)
	defer cancel()
	if f.outcome != "" {
		o, err := cl.Outcome(ctx, group, f.outcome)
		if err != nil {
			return err
		}
		return showOutcome(a, f.format, o)
	}
	o, err := sendTx(ctx, a, cl, f, group, args)
	if err != nil {
		return showAbort(a, f.format, err)
	}
	return showOutcome(a, f.format, o)
}

// sendTx sends a transaction, or the decision about one.
func sendTx(ctx context.Context, a *app, cl *client.Client, f *txFlags, group string, args []string) (_ *client.Outcome, err error) {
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
	defer a.waiting("waiting for the outcome")()
	switch {
	case f.commit != "":
		return cl.Commit(ctx, group, f.commit)
	case f.abort != "":
		return cl.Abort(ctx, group, f.abort)
	}
	return cl.Transact(ctx, cmp.Or(group, first), doc, f.id)
}

// transactionOf builds the document from an argument, a file, or a procedure name and params.
func transactionOf(a *app, args []string, file string) ([]byte, error) {
	if len(args) == 0 {
		return txDocument(a, "", file)
	}
	first := strings.TrimSpace(args[0])
	if first == "-" || strings.HasPrefix(first, "{") {
		if len(args) > 1 {
			return nil, usagef("put the params in the document, or give a procedure's name instead")
		}
		return txDocument(a, first, file)
	}
	if file != "" {
		return nil, usagef("give a procedure or --file, not both")
	}
	params, err := parseParams(args[1:])
	if err != nil {
		return nil, err
	}
	doc, err := json.Marshal(map[string]any{"procedure": first, "params": params})
	if err != nil {
		return nil, fmt.Errorf("writing the document: %w", err)
	}
	return doc, nil
}

// txDocument reads a transaction. Windows programs may save it with a byte order mark, or as UTF-16.
func txDocument(a *app, given, file string) ([]byte, error) {
	doc, err := a.document(given, file)
	if err != nil {
		return nil, err
	}
	doc, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), doc)
	return doc, err
}

// parseParams reads NAME=TEXT and NAME:=JSON.
func parseParams(args []string) (map[string]any, error) {
	params := map[string]any{}
	for _, arg := range args {
		name, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, usagef("%q is not a param: write NAME=TEXT, or NAME:=JSON for a number, true, false, null, a list or an object", arg)
		}
		name, raw := strings.CutSuffix(name, ":")
		if _, twice := params[name]; twice || name == "" {
			return nil, usagef("%q: each param needs a unique name", arg)
		}
		params[name] = text
		if raw {
			if !json.Valid([]byte(text)) {
				return nil, usagef("%q: the value after := must be JSON; write %s=… for text", arg, name)
			}
			params[name] = json.RawMessage(text)
		}
	}
	return params, nil
}

func showOutcome(a *app, f format, o *client.Outcome) error {
	return a.show(f, o.Raw, func(w io.Writer) error {
		t := newTable(w)
		t.add("status", o.Status)
		t.add("id", o.ID)
		if o.Revision > 0 {
			t.add("revision", o.Revision)
		}
		if len(o.Parts) > 0 {
			t.add("coordinator", o.Group)
		}
		if !o.Expires.IsZero() {
			t.add("expires", o.Expires.Format(time.RFC3339))
		}
		if o.Part != nil {
			t.add("part", *o.Part)
		}
		if o.Code != "" {
			t.add("code", o.Code)
			if o.Step != "" || len(o.Parts) == 0 {
				t.add("step", o.Step)
			}
			t.add("message", o.Message)
		}
		if len(o.Result) > 0 {
			t.add("result", cell(o.Result))
		}
		return errors.Join(t.write(w), writeParts(w, o))
	})
}

// showAbort prints a refusal as JSON or YAML if that was requested, and keeps its exit code.
func showAbort(a *app, f format, err error) error {
	var p *client.Problem
	if f == formatTable || !errors.As(err, &p) || len(p.Raw) == 0 {
		return err
	}
	if e := a.show(f, p.Raw, nil); e != nil {
		return e
	}
	return exit(exitCode(err), nil)
}

// streamTotals counts the answers of a stream.
type streamTotals struct {
	sent, committed, aborted, refused int
}

func (t streamTotals) String() string {
	return fmt.Sprintf("%d sent, %d committed, %d aborted, %d refused", t.sent, t.committed, t.aborted, t.refused)
}

// streamTx sends lines while it shows answers.
func streamTx(ctx context.Context, a *app, cl *client.Client, f *txFlags, group string) error {
	if f.file == "" {
		f.file = "-"
	}
	in, err := a.openFile(f.file)
	if err != nil {
		return err
	}
	defer in.Close()
	s := cl.Stream(ctx, group, client.StreamOptions{Ordered: f.ordered})
	defer s.Close()
	w := &streamWork{in: in, out: a.out, name: f.file, quiet: f.quiet}
	stop := a.progress(w.text)
	err = w.run(s)
	stop()
	totals := w.snapshot()
	if err == nil && totals.committed == totals.sent {
		return nil
	}
	fmt.Fprintln(a.err, "lockstep:", totals.String())
	if err != nil {
		return err
	}
	return exit(exitRefused, nil)
}
