package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

const (
	shownRows       = 5
	shownRejections = 20
	shownValueRunes = 100
)

// batch holds the records that follow the position.
type batch struct {
	items []item
	end   error // what follows them: nil for more records, io.EOF, or why the import stops
	sent  []int // indexes of the items in the last request

	existing string // replaces Options.Existing
}

func (b *batch) last() bool { return b.end == io.EOF } // a wrapped io.EOF is a damaged input

// cut leaves the items from n on to the next batch. It keeps cycles whole if it can.
func (b *batch) cut(n int) {
	if n < len(b.items) {
		b.items, b.end = b.items[:b.boundary(n)], nil
	}
}

// fit cuts the batch to the size of a request. Each row grows by extra bytes.
func (b *batch) fit(extra int) {
	size := 1
	for i := range b.items {
		if size += len(b.items[i].Row) + extra + 1; size > client.MaxImportBytes {
			b.cut(max(i, 1))
			return
		}
	}
}

// settle commits the batch without its rejected rows. It may cut the batch first.
func (j *job) settle(ctx context.Context, b *batch) error {
	b.fit(j.numbers.bytes())
	j.separateDraws(b)
	for checked := false; ctx.Err() == nil; {
		bad := slices.IndexFunc(b.items, func(it item) bool { return it.Rejected != nil })
		if bad >= 0 && j.Rejects == "" && !j.DryRun {
			b.items, b.end, bad = b.items[:bad], b.items[bad].Rejected, -1
		}
		if len(b.items) == 0 && !b.last() {
			return nil
		}
		// The file must only get the complete list of rejected rows (see rejects), so ask first.
		dry := j.DryRun || bad >= 0 && !checked
		next := j.note
		if len(b.items) > 0 {
			next.Hash = b.items[len(b.items)-1].hash
		}
		if bad >= 0 && !dry {
			// A dry run doesn't check the position. If another process has moved it, the list is wrong.
			if _, err := j.send(ctx, &batch{}, j.note, false); err != nil {
				return err
			}
			if err := next.Rejects.add(j.Header, j.columns, b.items); err != nil {
				return fmt.Errorf("--rejects: %w", err)
			}
		}
		result, err := j.send(ctx, b, next, dry)
		if client.HasCode(err, "forbidden") && (len(b.sent) == 1 || j.numbers.column != "") {
			// Before a row is blamed, see whether the caller may still import at all.
			if _, err := j.send(ctx, &batch{existing: b.existing}, j.note, dry); err != nil {
				return err
			}
		}
		if j.numbers.taken(result, err) {
			if err := j.renumber(ctx); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			if err = j.shrink(b, err); err != nil {
				return err
			}
			continue
		}
		if again, err := j.untangle(b, result.Rejected); err != nil {
			return err
		} else if again {
			continue
		}
		if err := b.reject(result, j.columns); err != nil {
			return err
		}
		if result.More {
			j.size.rows = len(b.items) // the rest was sent in vain
		}
		if checked = true; j.DryRun || !dry && len(result.Rejected) == 0 {
			j.note = next
			if err := j.correct(ctx, b, result); err != nil {
				return err
			}
			j.count(b, result)
			return nil
		}
	}
	return ctx.Err()
}

func (j *job) send(ctx context.Context, b *batch, n note, dry bool) (*client.ImportResult, error) {
	j.rows, b.sent = append(j.rows[:0], '['), b.sent[:0]
	for i := range b.items {
		if it := &b.items[i]; it.Rejected == nil {
			if len(b.sent) > 0 {
				j.rows = append(j.rows, ',')
			}
			j.rows, b.sent = j.numbers.appendRow(j.rows, it.Row, j.report.Records+int64(i)), append(b.sent, i)
		}
	}
	j.rows = append(j.rows, ']')
	request := &client.ImportBatch{Table: j.Table, Existing: cmp.Or(b.existing, j.Existing), DryRun: dry, Columns: j.columns, Rows: j.rows}
	if j.dry != nil {
		request.Sequences = j.dry.counters
	} else if len(b.items) == 0 { // see begin
		request.Sequences = j.Counters
	}
	if j.numbers.column != "" {
		request.Columns = append([]string{j.numbers.column}, j.columns...)
	}
	if !j.DryRun {
		text, err := json.Marshal(n)
		if err != nil {
			return nil, err
		}
		request.ID, request.Note, request.Done = j.ID, string(text), b.last()
		request.From, request.To = j.report.Records, j.report.Records+int64(len(b.items))
	}
	// The client repeats a request after failovers and overload, but doesn't wait for a restart.
	for began := time.Now(); ; {
		result, err := j.client.Import(ctx, j.Group, request)
		down, _ := errors.AsType[*client.Unavailable](err)
		switch {
		case err == nil:
			j.size.took(len(b.sent), time.Since(began))
			j.keys.answered, j.keys.ownDefaults = true, result.OwnDefaults
			if j.DryRun && j.report.Held == "" && result.Held != "" {
				j.report.Held = result.Held
				j.Notify("the import would have to wait: " + result.Held)
			}
		case client.HasCode(err, "conflict"):
			err = j.explainConflict(ctx, request.From, err)
		case down != nil && down.Outcome == client.NotApplied && time.Since(began) < j.Patience && sleep.For(ctx, pollEvery):
			continue
		}
		return result, err
	}
}

// ErrLost says that nothing of an import is left, so it can't be resumed.
var ErrLost = errors.New("the group has lost all rows of the import")

// explainConflict says why the import is not at the position where a batch begins.
func (j *job) explainConflict(ctx context.Context, from int64, conflict error) error {
	list, err := j.client.Imports(ctx, j.Group, j.Table)
	i := slices.IndexFunc(list, func(p client.ImportProgress) bool { return p.ID == j.ID })
	const cause = "as in a failover between sites or a recovery"
	switch {
	case err != nil:
		return fmt.Errorf("another process has continued import %s, or the group has lost its last rows; no row was imported twice: %w", j.ID, conflict)
	case i < 0 && !j.MayStart:
		return fmt.Errorf("%w, %s: %w", ErrLost, cause, conflict)
	case i < 0 || list[i].Position < from:
		return fmt.Errorf("the group has lost the last rows of import %s, %s: %w", j.ID, cause, conflict)
	}
	return fmt.Errorf("another process has continued import %s; no row was imported twice: %w", j.ID, conflict)
}

// shrink halves a batch that failed as a whole, down to the row that causes it. It returns the error
// if that can't help.
func (j *job) shrink(b *batch, err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	proxy := client.OverProxyLimit(err) // its outcome is unknown, but the position prevents a second execution
	if !ok || p.Outcome == client.Unknown && !proxy || len(b.sent) == 0 {
		return err
	}
	tooMuch := p.Code == "cost_exceeded" || p.Code == "limit_exceeded" || p.Status == http.StatusRequestEntityTooLarge
	hidden := p.Code == "forbidden" // a key may belong to a row of others
	switch first := &b.items[b.sent[0]]; {
	case !tooMuch && !hidden && p.Status != http.StatusBadRequest:
		return err
	case len(b.sent) > 1:
		half := len(b.sent) / 2
		b.cut(b.sent[half])
		if !hidden {
			j.size.rows, j.size.ceiling = half, half
		}
	case tooMuch && !proxy || hidden:
		first.Rejected = &Rejection{Line: first.Line, Code: p.Code, Reason: p.Detail}
	default:
		return fmt.Errorf("line %d: %w", first.Line, err)
	}
	return nil
}

// reject marks the rows that the table rejected, and cuts off those that it didn't try.
func (b *batch) reject(result *client.ImportResult, columns []string) error {
	last := len(b.items)
	for _, r := range result.Rejected {
		if r.Row < 0 || r.Row >= len(b.sent) {
			return fmt.Errorf("the server rejected row %d of a batch of %d", r.Row, len(b.sent))
		}
		last = b.sent[r.Row]
		b.items[last].reject(r, columns)
	}
	if result.More {
		b.cut(last + 1)
	}
	return nil
}

func (it *item) reject(r client.RejectedRow, columns []string) {
	var row map[string]json.RawMessage
	_ = json.Unmarshal(asObject(it.Row, columns), &row) // the reason is useful without values
	var values []string
	for _, name := range r.Columns {
		if v, ok := row[name]; ok {
			values = append(values, shortened(string(v)))
		}
	}
	it.Rejected = &Rejection{
		Line: it.Line, Column: strings.Join(r.Columns, " and "), Value: strings.Join(values, " and "),
		Code: r.Code, Reason: r.Message, Keyless: r.Code == "already_exists" && len(values) == 0, references: r.References,
	}
}

func (j *job) count(b *batch, result *client.ImportResult) {
	r := &j.report
	r.Records += int64(len(b.items))
	r.Inserted += result.Inserted
	r.Updated += result.Updated
	r.Skipped += result.Skipped
	r.Done, r.Revision = b.last(), result.Revision
	j.watchKeys(b.items, result.Revision)
	for i := range b.items {
		j.share = b.items[i].Share
		j.show(&b.items[i].Record)
	}
}

// show counts a rejected record, and keeps the first records for the report.
func (j *job) show(it *Record) {
	if r := &j.report; it.Rejected != nil {
		if r.Rejected++; len(r.Rejections) < shownRejections {
			r.Rejections = append(r.Rejections, it.Rejected)
		}
	} else if j.DryRun && len(r.Rows) < shownRows {
		r.Rows = append(r.Rows, asObject(it.Row, j.columns))
	}
}

// asObject adds the names to a row that is an array.
func asObject(row []byte, columns []string) []byte {
	var values []json.RawMessage
	if json.Unmarshal(row, &values) != nil || len(values) != len(columns) {
		return row
	}
	members := make([]string, len(values))
	for i, v := range values {
		members[i] = fmt.Sprintf("%q:%s", columns[i], v)
	}
	return []byte("{" + strings.Join(members, ",") + "}")
}

func shortened(text string) string {
	if start := fmt.Sprintf("%.*s", shownValueRunes, text); len(start) < len(text) {
		return start + "…"
	}
	return text
}
