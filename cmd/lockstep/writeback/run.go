package writeback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/engine/schema"
	"lockstep/router/client"
	"lockstep/router/outline"
)

// pageRows keeps transactions short, because those of applications wait behind them.
const pageRows = 250

// Client has the methods of [client.Client] that this package uses.
type Client interface {
	Schema(ctx context.Context, group string) (*client.Schema, error)
	TypedSchema(ctx context.Context, group string) (*client.Schema, error)
	Rows(ctx context.Context, group, table string, o client.PageOptions) (*client.Page, error)
	QueryWith(ctx context.Context, group string, doc []byte, o client.QueryOptions) (*client.Result, error)
	Transact(ctx context.Context, group string, doc []byte, id string) (*client.Outcome, error)
}

// Options say what to write back.
type Options struct {
	Source, Target string   // groups
	Tables         []string // in this order; empty: all
	Where          string   // an expression over row that selects rows of the source; empty: all
	OverwriteUntil uint64   // rows that differ are overwritten if they were committed at this revision or before
	// OverwriteMoved also overwrites the rows that Where selects only in the source.
	OverwriteMoved bool
	// DeleteExtra deletes the target's rows that Where selects and the source lacks. It needs a Where. If
	// OverwriteUntil is given, rows that were committed after it are kept.
	DeleteExtra bool
	// PlannedAt is that of the Summary that the user has agreed to; 0 means the start of this run.
	// Nothing is deleted that was written after this revision of the target.
	PlannedAt  uint64
	DryRun     bool
	SameValues bool                         // the groups may have had different conversions
	SameRows   bool                         // a number from a sequence means the same row in both groups
	Show       int                          // see Report.Rows
	Progress   func(table string, rows int) // if set, it is called after each page
	Warn       func(text string)            // if set, it is told what the run can't check or carry over
}

type job struct {
	Options
	client Client
	old    bool // the nodes can't say when a row was committed

	bounded bool // rows of the target that Where doesn't select stay as they are
	warned  []string

	source      *group
	rules       *outline.Schema // of the target
	language    uint32          // likewise
	orphans     []orphan
	orphanBytes int

	references      []*reference      // of the target
	extras          []*extra          // that wait for their deletion
	extraByIdentity map[string]*extra // also the deleted ones
	released        map[pointer]int   // the children that a dry run would have taken from extra rows
	displaced       []orphan          // rows whose unique value a waiting extra row may have

	shared    uint64            // the revision up to which the groups had one history
	strangers map[string]string // by the label of a row in both groups: the stranger that it is or descends from, or ""

	targets         map[string]*table // the target's tables
	unwritten       map[string]bool   // the keys and unique values that a dry run would have written; false: freed
	warnedOfPartial bool
	onlyCompares    bool // the target refuses dry runs
	held            bool // a dry run has said that the real one would wait
}

type tableJob struct {
	*job
	table  *table
	report *Report
}

// Run writes rows back. If it fails, the reports have what is known to be done.
func Run(ctx context.Context, c Client, o Options) ([]*Report, error) {
	j := newJob(c, o)
	tables, err := j.plan(ctx)
	if err != nil {
		return nil, err
	}
	return j.writeRows(ctx, tables)
}

func newJob(c Client, o Options) *job {
	j := &job{
		Options: o, client: c, bounded: o.DeleteExtra, strangers: map[string]string{}, unwritten: map[string]bool{},
		extraByIdentity: map[string]*extra{}, released: map[pointer]int{},
	}
	if j.Warn == nil {
		j.Warn = func(string) {}
	}
	if j.Progress == nil {
		j.Progress = func(string, int) {}
	}
	return j
}

// plan checks the options and finds the extra rows. It writes nothing.
func (j *job) plan(ctx context.Context) (jobs []*tableJob, err error) {
	if j.DeleteExtra && j.Where == "" {
		return nil, errNoSelection
	}
	tables, err := j.tables(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		tj := &tableJob{j, t, j.newReport(t.name)}
		if err := tj.check(ctx); err != nil {
			return nil, fmt.Errorf("table %s: %w", t.name, err)
		}
		jobs = append(jobs, tj)
	}
	if !j.DeleteExtra {
		return jobs, nil
	}
	if j.PlannedAt == 0 {
		now, err := j.client.QueryWith(ctx, j.Target, []byte(`{"steps": [], "return": "0"}`), client.QueryOptions{})
		if err != nil {
			return nil, fmt.Errorf("reading the revision of %s: %w", j.Target, err)
		}
		j.PlannedAt = now.Revision
	}
	j.references = referencesOf(j.targets)
	for _, tj := range slices.Backward(jobs) { // children first, so that most transactions are full
		if err := tj.findExtras(ctx); err != nil {
			return nil, fmt.Errorf("table %s of %s: %w", tj.table.name, j.Target, err)
		}
	}
	for _, x := range j.extras {
		j.extraByIdentity[x.identity] = x
	}
	return jobs, nil
}

// writeRows begins with the extra rows, because they may have the unique values of missing ones.
func (j *job) writeRows(ctx context.Context, jobs []*tableJob) ([]*Report, error) {
	reports := []*Report{}
	if j.DeleteExtra { // it changes all tables from the start
		for _, tj := range jobs {
			reports = append(reports, tj.report)
		}
		if _, err := j.deleteExtras(ctx); err != nil {
			return reports, err
		}
	}
	for _, tj := range jobs {
		if !j.DeleteExtra {
			reports = append(reports, tj.report)
		}
		if err := tj.run(ctx); err != nil {
			return reports, fmt.Errorf("table %s is incomplete; repeat the command to continue: %w", tj.table.name, err)
		}
	}
	return reports, j.settle(ctx)
}

// check finds wrong options before anything is written.
func (j *tableJob) check(ctx context.Context) error {
	if j.Where != "" {
		if _, err := j.find(ctx, j.Source, nil, j.Where, client.QueryOptions{}); err != nil {
			return fmt.Errorf("--where: %w", selection.AdviseRow(err))
		}
	}
	if j.Where != "" && j.bounded {
		if _, err := j.find(ctx, j.Target, nil, j.Where, client.QueryOptions{}); err != nil {
			return fmt.Errorf("--where in %s: %w", j.Target, selection.AdviseRow(err))
		}
	}
	page, err := j.client.Rows(ctx, j.Target, j.table.name, client.PageOptions{Limit: 1})
	if err == nil && j.OverwriteUntil > page.Revision {
		return fmt.Errorf("--overwrite-until %d would include future writes: %s is at revision %d", j.OverwriteUntil, j.Target, page.Revision)
	}
	return err
}

func (j *tableJob) run(ctx context.Context) error {
	for after, done := "", 0; ; {
		page, err := j.client.Rows(ctx, j.Source, j.table.name, client.PageOptions{Limit: pageRows, After: after})
		if err != nil {
			return err
		}
		rows, err := j.selected(ctx, j.Source, page)
		if err != nil {
			return err
		}
		writes, err := j.compare(ctx, rows)
		if err != nil {
			return err
		}
		if err := j.write(ctx, writes); err != nil {
			return err
		}
		done += len(page.Rows)
		j.Progress(j.table.name, done)
		if after = page.Next; after == "" {
			return nil
		}
	}
}

// selected returns the rows of a page that satisfy Where. One scan with that condition could
// exceed a query's budget before it finds a row.
func (j *tableJob) selected(ctx context.Context, group string, page *client.Page) ([]row, error) {
	rows := make([]row, len(page.Rows))
	for i, doc := range page.Rows {
		if err := json.Unmarshal(doc, &rows[i]); err != nil {
			return nil, err
		}
	}
	if j.Where == "" {
		return rows, nil
	}
	found, err := j.find(ctx, group, rows, j.Where, client.QueryOptions{})
	return slices.Concat(found...), err
}

// find runs the query of [table.lookup].
func (j *tableJob) find(ctx context.Context, group string, rows []row, where string, o client.QueryOptions) ([][]row, error) {
	doc, err := j.table.lookup(rows, where)
	if err != nil {
		return nil, err
	}
	answer, err := j.client.QueryWith(ctx, group, doc, o)
	if causedByRows(err) && len(rows) > 1 {
		first, err := j.find(ctx, group, rows[:len(rows)/2], where, o)
		if err != nil {
			return nil, err
		}
		second, err := j.find(ctx, group, rows[len(rows)/2:], where, o)
		return append(first, second...), err
	}
	if err != nil {
		return nil, err
	}
	var found [][]row
	if json.Unmarshal(answer.Result, &found) != nil || len(found) != len(rows) {
		return nil, fmt.Errorf("unexpected answer to a query: %.100s", answer.Result)
	}
	return found, nil
}

// compare returns the rows to write, and records the others.
func (j *tableJob) compare(ctx context.Context, rows []row) ([]write, error) {
	found, err := j.find(ctx, j.Target, rows, "", client.QueryOptions{})
	if err != nil {
		return nil, err
	}
	var writes []write
	for i, r := range rows {
		delete(r, schema.RevisionField)
		for _, c := range j.table.Columns {
			delete(r, c.RenamedFrom)
		}
		w := write{Values: r}
		if len(found[i]) > 0 {
			columns := j.table.differences(r, found[i][0])
			if len(columns) == 0 {
				j.record(r, Equal, "")
				continue
			}
			if err := json.Unmarshal(found[i][0][schema.RevisionField], &w.Revision); err != nil {
				return nil, fmt.Errorf("reading a row's revision: %w", err)
			}
			w.old, w.detail = found[i][0], "differs in "+strings.Join(columns, ", ")
		}
		writes = append(writes, w)
	}
	if writes, err = j.permitted(ctx, writes); err != nil {
		return nil, err
	}
	return j.withoutMoved(ctx, writes)
}

// permitted returns the writes that replace no row committed after OverwriteUntil, and records the others.
func (j *tableJob) permitted(ctx context.Context, writes []write) (permitted []write, err error) {
	var existing []row
	for _, w := range writes {
		if w.Revision > 0 {
			existing = append(existing, w.Values)
		}
	}
	commits, err := j.commits(ctx, existing)
	if err != nil {
		return nil, err
	}
	for _, w := range writes {
		written := w.Revision
		if written > 0 {
			written, commits = max(written, commits[0]), commits[1:]
			w.detail += fmt.Sprintf("; last written at revision %d", written)
		}
		if written > j.OverwriteUntil {
			j.record(w.Values, Kept, w.detail)
		} else {
			permitted = append(permitted, w)
		}
	}
	return permitted, nil
}

// commits returns when the target's rows were committed; 0 if that is unknown. The _revision of a
// transaction across groups is that of its prepare, which may be much earlier. A row that was
// written again since the comparison fails its expect step, whatever this says.
func (j *tableJob) commits(ctx context.Context, rows []row) ([]uint64, error) {
	revisions := make([]uint64, len(rows))
	if len(rows) == 0 || j.old {
		return revisions, nil
	}
	found, err := j.find(ctx, j.Target, rows, "", client.QueryOptions{CommitRevisions: true})
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "malformed" && strings.Contains(p.Detail, "commit_revisions") {
		if j.OverwriteUntil > 0 {
			return nil, errors.New("a node runs an earlier version, so --overwrite-until might undo half of a transaction across groups; upgrade the nodes first")
		}
		j.old = true
		return revisions, nil
	}
	for i := 0; err == nil && i < len(found); i++ {
		if len(found[i]) > 0 {
			err = json.Unmarshal(found[i][0][schema.RevisionField], &revisions[i])
		}
	}
	return revisions, err
}

func (j *tableJob) write(ctx context.Context, writes []write) error {
	writes, err := j.withoutStrangers(ctx, writes)
	if err != nil {
		return err
	}
	switch err := j.send(ctx, writes); {
	case err == nil:
		for _, w := range writes {
			j.recordWritten(w)
		}
	case !causedByRows(err):
		return err
	case j.DryRun && j.tryEach(ctx, writes, err):
	case len(writes) > 1:
		if err := j.write(ctx, writes[:len(writes)/2]); err != nil {
			return err
		}
		return j.write(ctx, writes[len(writes)/2:])
	case client.HasCode(err, "conflict"):
		j.record(writes[0].Values, Kept, changedMeanwhile)
	default:
		var p *client.Problem
		errors.As(err, &p)
		j.refuse(writes[0], p)
	}
	return nil
}

func (j *tableJob) recordWritten(w write) {
	if j.DryRun {
		if reason := j.rememberUnwritten(w); reason != "" {
			j.record(w.Values, Refused, reason)
			return
		}
		j.releaseReplaced(w)
	} else if j.table.isTarget && !j.SameRows {
		j.strangers[j.table.label(w.Values)] = ""
	}
	result := Inserted
	if w.Revision > 0 {
		result = Overwritten
	}
	j.record(w.Values, result, w.detail)
}

func (j *tableJob) send(ctx context.Context, writes []write) error {
	if len(writes) == 0 {
		return nil
	}
	doc, err := j.table.transaction(writes)
	if err == nil && j.DryRun {
		err = j.try(ctx, doc)
	} else if err == nil {
		_, err = j.client.Transact(ctx, j.Target, doc, "")
	}
	return err
}

// causedByRows reports whether a request had no effect, and could succeed with fewer rows.
func causedByRows(err error) bool {
	var p *client.Problem
	if !errors.As(err, &p) {
		return false
	}
	return p.Recorded() || p.Status == http.StatusRequestEntityTooLarge ||
		p.Code == "limit_exceeded" || p.Code == "cost_exceeded" ||
		len(p.Errors) > 0 && strings.HasPrefix(p.Errors[0].Pointer, "/params")
}
