package data

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
	"lockstep/router/client"
)

// dryRunTx shows what a transaction would do, and ends with the exit code that it would have.
func dryRunTx(ctx context.Context, a *cli.App, cl *client.Client, f *txFlags, group string, args []string) error {
	doc, err := transactionOf(a, args, f.file)
	if err != nil {
		return err
	}
	stop := a.Waiting("waiting for the answer")
	d, err := cl.DryRun(ctx, group, doc, client.DryRunOptions{ID: f.id, Trace: f.trace})
	stop()
	if err != nil {
		return showAbort(a, f.format, err)
	}
	if f.format == cli.FormatTable && len(d.Trace) > 0 {
		printStatements(d.Trace, doc, cli.SchemaAsWritten(ctx, cl, group))
	}
	return showDryRun(ctx, a, cl, f.format, group, d)
}

// statementWidth leaves room for a step's values.
const statementWidth = 60

// printStatements replaces the kinds of steps by their text, where the documents have that. The schema may be nil.
func printStatements(trace []client.DryRunStep, transaction, document []byte) {
	read := func(text []byte) tree.Cursor {
		root, _ := tree.ParseJSON(text, schema.DocumentLimits())
		at := tree.Root(root, new(tree.Problems))
		if body.Expand(at); root != nil {
			root.KeepDigits()
		}
		return at
	}
	sent, procedures := read(transaction), read(document).Field("procedures")
	called, _ := sent.Field("procedure").Text()
	for i, s := range trace {
		places, in := program.SplitStep(s.Step), sent
		last := places[len(places)-1]
		if name := cmp.Or(last.Procedure, called); name != "" {
			in = procedures.Field(name)
		}
		if step := body.Find(in, last.Step); step.Field(s.Kind).Here() {
			line := []rune(cmp.Or(body.Line(step.Node), s.Kind))
			if len(line) > statementWidth {
				line = append(line[:statementWidth-1], '…')
			}
			trace[i].Kind = string(line)
		}
	}
}

func showDryRun(ctx context.Context, a *cli.App, cl *client.Client, f cli.Format, group string, d *client.DryRun) error {
	if f == cli.FormatTable && a.ArrangesData() {
		orderDryRun(ctx, cl, group, d)
	}
	if err := a.Show(f, d.Raw, func(w io.Writer) error { return writeDryRun(w, d) }); err != nil || d.Code == "" {
		return err
	}
	return cli.Exit(cli.ExitRefused, nil)
}

func writtenRows(w io.Writer, rows []client.DryRunRow) *cli.Table {
	t := cli.NewTable(w, "WRITE", "TABLE", "KEY", "COLUMNS")
	for _, r := range rows {
		t.Add(r.Op, r.Table, string(r.Key), changedColumns(&r))
	}
	return t
}

func writeDryRun(w io.Writer, d *client.DryRun) error {
	rows := writtenRows(w, d.Rows)
	messages := cli.NewTable(w, "TOPIC", "KEY", "DELAY", "VALUE")
	for _, m := range d.Messages {
		messages.Add(m.Topic, m.Key, time.Duration(m.DelayMillis)*time.Millisecond, string(m.Value))
	}
	calls := cli.NewTable(w, "TIMER", "ID", "DUE", "CALL")
	for _, c := range d.Calls {
		if c.Procedure == "" {
			calls.Add(c.Op, c.ID)
		} else {
			calls.Add(c.Op, c.ID, c.Due.Format(time.RFC3339), c.Procedure+" "+string(c.Params))
		}
	}
	steps := cli.NewTable(w, "STEP", "DOES", "COST", "VALUES")
	for _, s := range d.Trace {
		steps.Add(s.Step, s.Kind, s.Cost, stepValues(&s))
	}
	err := dryRunSummary(w, d).Write(w)
	for _, t := range []*cli.Table{rows, messages, calls, steps} {
		if err == nil && t.Len() > 1 {
			fmt.Fprintln(w)
			err = t.Write(w)
		}
	}
	return err
}

func dryRunSummary(w io.Writer, d *client.DryRun) *cli.Table {
	t := cli.NewTable(w)
	t.Add("status", strings.ReplaceAll(d.Status, "_", " ")+" (dry run: nothing was written)")
	t.Add("revision", d.Revision)
	if d.Code == "" {
		t.Add("result", cli.Cell(d.Result))
	} else {
		t.Add("code", d.Code)
		t.Add("step", d.Step)
		t.Add("message", d.Message)
	}
	for _, s := range d.Source {
		t.Add("at", cli.Place(s))
	}
	if d.Held != "" {
		t.Add("held", d.Held)
	}
	if slices.ContainsFunc(d.Calls, func(c client.DryRunCall) bool { return c.Paused }) {
		t.Add("paused", "its delayed calls would wait until the group's timers are resumed")
	}
	if d.Acks > 0 {
		t.Add("acks", d.Acks)
	}
	t.Add("cost", fmt.Sprintf("%d of %d (steps: %d, rows read: %d, bytes written: %d)", d.Cost, d.CostLimit, d.Steps, d.RowsRead, d.BytesWritten))
	for _, list := range slices.Sorted(maps.Keys(d.Omitted)) {
		t.Add("not shown", fmt.Sprintf("%s: %d more", strings.ReplaceAll(list, "_", " "), d.Omitted[list]))
	}
	for _, text := range d.Warnings {
		t.Add("warning", text)
	}
	for _, why := range d.Withheld {
		t.Add("withheld", why)
	}
	return t
}

// changedColumns shows a new or deleted row, or the columns that an update changes.
func changedColumns(r *client.DryRunRow) string {
	names, values := cli.Members(r.New)
	oldNames, old := cli.Members(r.Old)
	if len(names) == 0 {
		names, values, old = oldNames, old, nil
	}
	var list []string
	for i, name := range names {
		switch {
		case name == "_revision":
		case len(old) != len(values):
			list = append(list, fmt.Sprintf("%s: %s", name, values[i]))
		case !bytes.Equal(old[i], values[i]):
			list = append(list, fmt.Sprintf("%s: %s -> %s", name, old[i], values[i]))
		}
	}
	return strings.Join(list, ", ")
}

func stepValues(s *client.DryRunStep) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		list = append(list, fmt.Sprintf("%s = %s", name, s.Values[name]))
	}
	for _, name := range s.TooLarge {
		list = append(list, name+" is too large to show")
	}
	return strings.Join(list, ", ")
}
