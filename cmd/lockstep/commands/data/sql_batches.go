package data

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/sql"
	"lockstep/router/client"
)

const (
	sampleRows = 5
	// leastGrowth is how many rows a batch asks for beyond twice those of the last one. A node may stop at half.
	leastGrowth = 50
	// previewTimeout applies without --timeout, because the preview reads all matching rows. Nodes allow no more.
	previewTimeout = 10 * time.Minute
	// previewsPerStart gives batches more time, because the node may repeat the checks of the preview.
	previewsPerStart = 3
	// batchPatience is how long a run waits for rows that other transactions hold or keep changing.
	batchPatience = 2 * time.Minute

	changedStatement = "A changed statement starts at the first row, so exclude the rows that are done"
)

// sqlBatches is one use of lockstep sql --batches.
type sqlBatches struct {
	*sqlRunner
	conn        *cli.Connection
	wanted, yes bool
	flags       command.Batches
	next        client.SQLBatch
	changed     int64 // rows of the run, by its last answer
}

func (b *sqlBatches) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&b.wanted, "batches", false, "with --write: run one UPDATE or DELETE of any size in small transactions")
	f.BoolVar(&b.yes, "yes", false, "do not ask for confirmation")
	f.StringVar(&b.next.Abandon, "abandon", "", "give up the unfinished run with this `ID`, which plans and exports name")
	b.flags.AddFlags(f, client.MaxSQLBatchRows, client.MaxSQLBatchRows, "that can't be changed")
	f.Lookup("batch").Usage += ", besides those of cascades"
	for _, name := range batchFlags {
		f.Lookup(name).Usage = "with --batches: " + f.Lookup(name).Usage
	}
}

var batchFlags = []string{"batch", "skip-failed", "again", "restart", "status", "yes", "abandon"}

func (b *sqlBatches) checkFlags(cmd *cobra.Command, args []string) error {
	switch given := changedFlag(cmd, batchFlags...); {
	case !b.wanted && given != "":
		return cli.Usagef("%s needs --batches", given)
	case !b.wanted:
		return nil
	case b.next.Abandon != "":
		return checkAbandon(cmd, args)
	case len(args) < 2 || args[1] == "-" || cmd.Flags().Changed("file"):
		return cli.Usagef(`--batches takes its statement as an argument: lockstep sql GROUP --write --batches "STATEMENT"`)
	case b.writes.id != "":
		return cli.Usagef("the group knows a run by its statement and params: leave out --id")
	case b.form == "csv":
		return cli.Usagef("--batches returns no rows: use -o table or -o json")
	case b.flags.Status && b.writes.dryRun:
		return cli.Usagef("give --status or --dry-run, not both")
	}
	return b.flags.Check()
}

func checkAbandon(cmd *cobra.Command, args []string) error {
	if len(args) > 1 {
		return cli.Usagef("--abandon takes the id of a run, and no statement: lockstep sql %s --write --batches --abandon ID", cli.CommandLine(args[0]))
	}
	if given := changedFlag(cmd, "batch", "skip-failed", "again", "restart", "status", "dry-run", "file", "id"); given != "" {
		return cli.Usagef("--abandon runs nothing: leave out %s", given)
	}
	return nil
}

func (b *sqlBatches) abandon(ctx context.Context) error {
	p, err := b.send(ctx)
	if err != nil {
		return err
	}
	return b.report(p)
}

func (b *sqlBatches) command(ctx context.Context, text string, params []string) (err error) {
	if b.next.Statement, err = sqlParams(params); err != nil {
		return err
	}
	statements, err := splitArgument(text)
	if err != nil || len(statements) != 1 {
		return cmp.Or(err, cli.Usagef("--batches takes one UPDATE or DELETE"))
	}
	b.next.Statement.SQL = statements[0]
	latest, err := b.send(ctx)
	if err != nil {
		return b.failed(&sqlTransaction{statements: []client.Statement{b.next.Statement}, lines: []int{0}}, err)
	}
	if latest.Warning != "" {
		fmt.Fprintln(b.Err, "warning:", cli.Plain(latest.Warning))
	}
	b.next.Run, b.next.Rows, b.next.SkipFailed = b.flags.Number(latest), b.flags.Rows, b.flags.SkipFailed
	var passed int64
	switch continues := b.next.Run == latest.Run; {
	case b.flags.Status:
		return b.report(latest)
	case continues && latest.Done && usesNow(b.next.Statement):
		return fmt.Errorf("nothing was changed: run %d finished at %s, and 'now' meant its start; add --again to run the statement for the present time",
			latest.Run, latest.Time.Format(time.RFC3339))
	case continues && latest.Done:
		return b.repeatFinished(ctx, latest)
	case continues && latest.Abandoned:
		return fmt.Errorf("nothing was changed: run %d was abandoned; %s", latest.Run, b.restart())
	case continues:
		passed = latest.Called + latest.Skipped
		fmt.Fprintf(b.Err, "Run %d is unfinished, and continues after %s%s.\n", latest.Run, cli.Counted(passed, "row"), through(latest.Dependents))
	case latest.Run > 0 && !latest.Done:
		fmt.Fprintf(b.Err, "Run %d is unfinished. The new run may change its %s again.\n", latest.Run, cli.Counted(latest.Called, "row"))
	}
	began := time.Now()
	rest, err := b.preview(ctx, passed > 0)
	b.next.Wait = previewsPerStart * time.Since(began)
	if client.HasCode(err, "forbidden") && passed > 0 {
		return b.forbidden(err, passed)
	}
	if err != nil || b.writes.dryRun {
		return err
	}
	if !b.yes {
		does := fmt.Sprintf("%s %s of %s", b.verb()+"s", cli.Counted(rest.Matches, "row"), cli.Plain(rest.Table))
		if err := b.Confirm(&cli.Destruction{Does: does, Name: rest.Table, NeedsYes: true, Passing: true}); err != nil {
			return err
		}
	}
	return b.batches(ctx, rest, passed)
}

// repeatFinished changes nothing. It succeeds only if a new run would change nothing either.
func (b *sqlBatches) repeatFinished(ctx context.Context, finished *client.OverProgress) error {
	b.next.Run++
	d, err := b.sample(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("%w\n%w", command.Unrepeated(finished, "rows may match now"), err)
	case d.Batches == nil: // the new run would abort
		return command.Unrepeated(finished, "rows may match now")
	case d.Batches.Matches > 0:
		return command.Unrepeated(finished, fmt.Sprintf("the statement matches %s of %s now", cli.Counted(d.Batches.Matches, "row"), cli.Plain(d.Batches.Table)))
	}
	fmt.Fprintln(b.Err, "Nothing was changed: the run had already finished, and no row matches.")
	return b.report(finished)
}

// usesNow reports whether a statement means something else each time, so a finished run can't stand for a new one.
func usesNow(s client.Statement) bool {
	var texts []string
	for _, param := range slices.AppendSeq(slices.Clone(s.Params), maps.Values(s.Named)) {
		text, _ := param.(string)
		if raw, ok := param.(json.RawMessage); ok {
			_ = json.Unmarshal(raw, &text) // other values are no text
		}
		texts = append(texts, text)
	}
	return sql.UsesNow(s.SQL, texts)
}

func (b *sqlBatches) verb() string { return sqlVerb(sqlWords(b.next.Statement.SQL)) }

func (b *sqlBatches) send(ctx context.Context) (*client.OverProgress, error) {
	ctx, cancel := context.WithTimeout(ctx, b.conn.Timeout+b.next.Wait)
	defer cancel()
	p, err := b.client.ExecuteBatch(ctx, b.group, &b.next)
	if err == nil {
		b.changed = p.Called
	}
	return p, err
}

// sendOrFindEnd accepts that the run has finished meanwhile. A node takes such a batch for a repetition, which it may refuse.
func (b *sqlBatches) sendOrFindEnd(ctx context.Context) (*client.OverProgress, error) {
	p, refused := b.send(ctx)
	if !client.HasCode(refused, "invalid") {
		return p, refused
	}
	ctx, cancel := context.WithTimeout(ctx, b.conn.Timeout)
	defer cancel()
	latest, err := b.client.ExecuteBatch(ctx, b.group, &client.SQLBatch{Statement: b.next.Statement})
	if err == nil && latest.Run == b.next.Run && latest.Done {
		return latest, nil
	}
	return nil, refused
}

// restart says what --restart would do.
func (b *sqlBatches) restart() string {
	if b.changed == 0 || b.verb() == "delete" {
		return "--restart starts at the first row"
	}
	return "--restart starts at the first row, and changes the " + cli.Counted(b.changed, "finished row") + " again if the statement still matches"
}

// sample tries the next few rows of the run, and counts the rest.
func (b *sqlBatches) sample(ctx context.Context) (*client.DryRun, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(b.timeout, previewTimeout))
	defer cancel()
	sample := b.next
	sample.Rows = min(sampleRows, sample.Rows)
	stop := b.LoggedProgress(func() string { return "counting the rows that match" }, func(line string) { fmt.Fprintln(b.Err, line) })
	defer stop()
	return b.client.PreviewBatch(ctx, b.group, &sample)
}

// preview shows what the rest of the run would do. It fails if that is certain to stop.
func (b *sqlBatches) preview(ctx context.Context, continues bool) (*client.BatchPreview, error) {
	d, err := b.sample(ctx)
	switch {
	case err != nil:
		return nil, err
	case d.Code == "conflict":
		return nil, fmt.Errorf("%s: %s\n%s", d.Code, d.Message, b.restart())
	case d.Code != "" && continues:
		return nil, fmt.Errorf("%s: %s\n%s", d.Code, d.Message, changedStatement)
	case d.Code != "":
		return nil, fmt.Errorf("%s: %s", d.Code, d.Message)
	case d.Batches == nil:
		return nil, errors.New("the answer has no preview: check that --server names a node")
	}
	if b.ArrangesData() {
		orderDryRun(ctx, b.client, b.group, d)
	}
	if b.writes.dryRun {
		err = b.Show(cli.Format(b.form), d.Raw, func(w io.Writer) error { return b.writePreview(w, d) })
	} else {
		err = b.writePreview(cli.Escaped(b.Err), d)
	}
	switch obstacle := d.Batches.Obstacle; {
	case err != nil || obstacle == "":
	case b.flags.SkipFailed && len(d.Batches.Cascades) > 0 && !d.Batches.Skippable:
		err = fmt.Errorf("this command changed nothing, because a reference is in the way: %s\nWith --skip-failed, that row could be half deleted, so exclude it in the condition", obstacle)
	case b.flags.SkipFailed:
		b.warn([]string{"the run will skip rows, because a reference is in the way: " + obstacle})
	default:
		err = fmt.Errorf("this command changed nothing, because a reference is in the way: %s", obstacle)
	}
	return d.Batches, err
}

func (b *sqlBatches) writePreview(w io.Writer, d *client.DryRun) error {
	var first client.OverProgress
	if err := cli.DecodeAnswer(d.Result, &first); err != nil {
		return err
	}
	rest := d.Batches
	fmt.Fprintf(w, "The statement matches %s of %s.\n", cli.Counted(rest.Matches, "row"), rest.Table)
	if len(d.Rows) > 0 {
		fmt.Fprintln(w, "A sample:")
		if err := writtenRows(w, d.Rows[:min(len(d.Rows), sampleRows)]).Write(w); err != nil {
			return err
		}
	}
	if err := writeCascades(w, rest); err != nil {
		return err
	}
	if b.verb() == "delete" {
		fmt.Fprintln(w, "left out: other tables, delayed calls, files and messages, and the copies of these rows in the change feed, the log and backups")
	}
	if len(first.Failed) > 0 && rest.Obstacle == "" {
		fmt.Fprintf(w, "It would fail at %s.\n", cli.Plain(failedRow(rest.Table, first.Failed[0])))
	}
	_, err := fmt.Fprintln(w, "The run isn't atomic: others see each batch at once, and an error or interruption undoes nothing.")
	return err
}

func writeCascades(w io.Writer, rest *client.BatchPreview) error {
	if len(rest.Cascades) == 0 {
		return nil
	}
	fmt.Fprintf(w, "Through on_delete, it also deletes or changes rows of %s.\n", strings.Join(rest.Cascades, ", "))
	if len(rest.CascadeCounts) == 0 { // the role hides rows, or the node runs an earlier version
		return nil
	}
	if rest.CountsCut {
		fmt.Fprintln(w, "There are too many to count them all. These are the first:")
	}
	t := cli.NewTable(w, "TABLE", "DELETED", "SET NULL")
	for _, c := range rest.CascadeCounts {
		t.Add(c.Table, c.Deleted, c.SetNull)
	}
	return t.Write(w)
}

func through(dependents int64) string {
	if dependents == 0 {
		return ""
	}
	return fmt.Sprintf(", and %s through on_delete", cli.Counted(dependents, "change"))
}

func failedRow(table string, f client.FailedRow) string {
	return fmt.Sprintf("row %s of %s: %s: %s", f.Key, table, f.Code, f.Message)
}

func (b *sqlBatches) batches(ctx context.Context, rest *client.BatchPreview, passed int64) error {
	ctx, stop := cli.UntilSignal(ctx)
	defer stop()
	var dependents atomic.Int64
	before := passed
	send := func(ctx context.Context) (*client.OverProgress, error) {
		p, err := b.sendOrFindEnd(ctx)
		if err == nil { // the node would evaluate many more rows in vain than fit into a batch
			done := int(p.Called + p.Skipped - before)
			b.next.Rows, before = min(b.flags.Rows, max(2*done, b.next.Rows/2)+leastGrowth), p.Called+p.Skipped
			dependents.Store(p.Dependents)
		}
		return p, err
	}
	last, err := b.flags.Run(ctx, b.App, command.Work{
		Send: send, Fix: "the statement", Rows: passed, Patience: batchPatience,
		Progress: func(rows int64) string {
			return fmt.Sprintf("%s: %d of %d rows", rest.Table, rows, max(rows, passed+rest.Matches)) + through(dependents.Load())
		},
		Failure: func(f client.FailedRow) string { return failedRow(rest.Table, f) },
	})
	switch refusal, _ := errors.AsType[*client.Problem](err); {
	case client.HasCode(err, "conflict"):
		err = fmt.Errorf("%w\nThis run can't continue: --status shows the latest one, and %s", err, b.restart())
	case client.HasCode(err, "forbidden"):
		err = b.forbidden(err, before)
	case err != nil && before > 0 && (last != nil && len(last.Failed) > 0 || refusal != nil && refusal.Recorded()):
		err = fmt.Errorf("%w %s", b.flags.Stopped(b.next.Run, err), changedStatement)
	case err != nil:
		err = b.flags.Stopped(b.next.Run, err)
	}
	if last != nil {
		err = cmp.Or(err, b.report(last))
	}
	return err
}

// forbidden adds both ways past a row that the caller may not change. passed counts the rows that the run has handled.
func (b *sqlBatches) forbidden(err error, passed int64) error {
	err = fmt.Errorf("%w\nWithout that right, exclude the forbidden rows in the statement's condition", b.flags.Stopped(b.next.Run, err))
	if passed == 0 {
		return err
	}
	return fmt.Errorf("%w. %s", err, changedStatement)
}

func (b *sqlBatches) report(p *client.OverProgress) error {
	return b.ShowValue(cli.Format(b.form), p, func(w io.Writer) error {
		state := "is unfinished"
		switch {
		case p.Done:
			state = "finished at " + p.Time.Format(time.RFC3339)
		case p.Abandoned:
			state = "was abandoned at " + p.Time.Format(time.RFC3339)
		}
		state = fmt.Sprintf("run %d %s: %s changed, %d skipped", p.Run, state, cli.Counted(p.Called, "row"), p.Skipped) + through(p.Dependents)
		if p.Run == 0 {
			state = "not started"
		}
		_, err := fmt.Fprintln(w, state)
		return err
	})
}
