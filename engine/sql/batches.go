package sql

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A batch looks at windows of its table's keys. They grow while few rows match.
const (
	maxWindowRows = 50_000
	// maxBatchRows limits the rows that one batch looks at, so that it ends within a fraction of a second.
	maxBatchRows  = 200_000
	maxBatchBytes = program.MaxBytesWritten / 2
	maxTitleBytes = 200
)

// Preview is what the rest of a run would do.
type Preview struct {
	Table   string `json:"table"`
	Matches int64  `json:"matches"` // rows that it would change, without those of cascades
	// Cascades are the tables that on_delete changes too.
	Cascades []string `json:"cascades,omitempty"`
	Obstacle string   `json:"obstacle,omitempty"` // why on_delete would stop it
	// Skippable means that a run with SkipFailed leaves the rows with an obstacle whole.
	Skippable bool `json:"skippable,omitempty"`
	// CascadeCounts has an entry for each of Cascades, if the caller may read all their rows.
	CascadeCounts []CascadeCount `json:"cascade_counts,omitempty"`
	// CountsCut means that there were too many rows, so CascadeCounts has only those of the first matches.
	CountsCut bool `json:"counts_cut,omitempty"`
}

// checkBatched refuses a statement that no rows could make fit for batches, and finds the risks of another.
func (w *writer) checkBatched() error {
	switch {
	case w.kind == program.Insert:
		return invalid("only an UPDATE or a DELETE runs in batches: load many rows with lockstep import")
	case w.returning != nil:
		return w.invalidAt(w.returning[0], "a statement in batches returns no rows: leave out RETURNING")
	}
	effects := w.effects()
	for _, r := range w.reads {
		if effects.disturb(&r, w.table) {
			w.risks.reads = append(w.risks.reads, r)
		}
	}
	w.risks.restricted = w.kind == program.Delete && program.MayBeRestricted(w.table)
	w.risks.ordered = effects.dependOnOrder()
	w.risks.sharedNulls = effects.shareNulledColumn()
	w.folds = slices.ContainsFunc(nodesIn[*ast.FuncCall](w.tree), func(call *ast.FuncCall) bool { return lower(call.Name) == "fold" })
	w.nameless = w.withoutNames()
	return w.checkRandom()
}

// withoutNames returns what makes identify leave out the names of tables and columns. Prefixes and aliases go too,
// because a rename may force the author to add them.
func (w *writer) withoutNames() map[int]string {
	prefixes, tables, columns := namesIn(w.tree)
	replaced := map[int]string{}
	for _, name := range slices.Concat(prefixes, tables.all, columns.all) {
		replaced[name.Pos()] = leftOut
	}
	for _, t := range tokens(w.source) {
		if t.text == "." || foldCase(t.text) == "as" {
			replaced[t.start] = leftOut
		}
	}
	return replaced
}

// noteName records what a name in the statement means.
func (w *writer) noteName(name *ast.Ident, used program.UsedName) {
	w.numbers[name.Pos()] += fmt.Sprintf(" %d.%d", used.Table, used.Column)
	if !slices.Contains(w.used, used) {
		w.used = append(w.used, used)
	}
}

// digestColumns changes if a name in the statement comes to mean another table or column. A converted column
// has another number. Nothing else concerns a run, because the key, which orders its rows, never changes.
// It also notes what the names mean.
func (w *writer) digestColumns(tree ast.Node) int64 {
	_, tables, columns := namesIn(tree)
	w.numbers = map[int]string{}
	unnamed := false // it may use columns of other tables without naming them
	ast.Walk(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Star:
			unnamed = true
		case *ast.InExpr:
			unnamed = unnamed || n.Table != nil
		case *ast.JoinOperator:
			unnamed = unnamed || n.Type&ast.JoinNatural != 0
		}
		return true
	})
	_, revision := columns.defined[schema.RevisionField]
	var known []string
	for _, t := range w.conn.schema.Tables {
		known = append(known, t.Name, cmp.Or(t.RenamedFrom, t.Name))
	}
	tableFor, _ := tables.respell("table", known, new(edits)) // an ambiguous name fails the statement
	h, seen := fnv.New64a(), map[*schema.Table]bool{nil: true}
	for i, name := range tables.all {
		t := cmp.Or(w.conn.table(lower(name)), w.conn.table(tableFor[lower(name)]))
		if t != nil {
			fmt.Fprintln(h, "table", i, t.ID)
			w.noteName(name, program.UsedName{Name: cmp.Or(tableFor[lower(name)], lower(name)), Table: t.ID})
		}
		if seen[t] {
			continue
		}
		seen[t], known = true, nil
		for _, c := range t.Columns {
			known = append(known, c.Name, cmp.Or(c.RenamedFrom, c.Name))
		}
		columnFor, unsure := columns.respell("column", known, new(edits))
		if unsure != nil || revision || unnamed && t != w.table {
			fmt.Fprintln(h, "revised", t.Revised)
			w.used = append(w.used, program.UsedName{Name: program.AllColumns, Table: t.ID})
		}
		for j, name := range columns.all {
			for _, spelling := range []string{lower(name), columnFor[lower(name)]} {
				if at, ok := t.Column(spelling); ok {
					fmt.Fprintln(h, j, t.Columns[at].ID)
					w.noteName(name, program.UsedName{Name: spelling, Table: t.ID, Column: t.Columns[at].ID})
					break
				}
			}
		}
	}
	for _, name := range columns.all {
		other := program.UsedName{Name: lower(name)}
		if w.numbers[name.Pos()] == "" && !slices.Contains(w.used, other) {
			w.used = append(w.used, other)
		}
	}
	return int64(h.Sum64())
}

// leftOut replaces a word that identify ignores.
const leftOut = "\x00"

// identify names the run of a statement, whatever its spaces, comments and the case of its words. numbers replace the
// words at some positions.
func identify(text string, args *arguments, numbers map[int]string) (name, title string) {
	h := sha256.New()
	var words []string
	for _, t := range tokens(text) {
		if numbers[t.start] == leftOut {
			continue
		}
		word := t.text
		if word[0] != '\'' {
			word = foldCase(word)
		}
		h.Write([]byte(prose.Quote(cmp.Or(numbers[t.start], word))))
		if strings.IndexByte("'0123456789", word[0]) >= 0 {
			word = "?"
		}
		words = append(words, word)
	}
	for i, v := range args.values {
		if v.Kind() == value.Double { // its digits may mean more
			v = value.OfList([]value.Value{v, args.marks[i]})
		}
		h.Write(value.AppendBinary(nil, v))
	}
	title = strings.Join(words, " ")
	return string(h.Sum(nil)[:16]), strings.ToValidUTF8(title[:min(len(title), maxTitleBytes)], "")
}

// batch finds the next rows of a run.
func (e *evaluation) batch(s *Statement, o *Batches, preview bool) (p *Preview, err error) {
	b := &program.Batch{Status: o.Rows == 0, SkipFailed: o.SkipFailed}
	b.Name, b.Title = identify(s.Text, e.args, nil)
	if e.draft.View().Position().Format >= engine.FormatTenants {
		b.About = &program.RunStatement{Title: b.Title, Deletes: e.kind == program.Delete, Folds: e.folds, Names: e.used}
		b.About.Identity, _ = identify(e.rows.source, e.args, e.numbers)
		b.About.Outline, _ = identify(e.rows.source, e.args, e.nameless)
	}
	if err := e.draft.BeginBatch(b, o.Run); err != nil {
		return nil, err
	}
	if err := e.checkRepetition(s, b, o); err != nil {
		return nil, err
	}
	b.Before.Meaning = e.meaning
	e.byKey, e.rereadsByKey = e.table, e.rereads
	if b.Before.NowMillis != 0 {
		e.Now = time.UnixMilli(b.Before.NowMillis)
	}
	if _, err := e.find(nil, 0, 0); err != nil || b.Status { // the probe
		return nil, err
	}
	if preview {
		if p, err = e.preview(b); err != nil {
			return nil, err
		}
	}
	if preview || b.Starts {
		if err := e.checkRun(s, b, p); err != nil {
			return nil, err
		}
	}
	var found []newRow
	if b.Before.Chosen {
		found, err = e.chosen(b)
	} else {
		found, err = e.nextRows(b, o.Rows)
	}
	if err == nil && len(found) > 0 {
		err = e.guardCascade(b, &found[0])
	}
	e.draft.Grow(len(found))
	for i := 0; i < len(found) && err == nil; i++ {
		row := &found[i]
		err = e.draft.Add(program.Write{Kind: e.kind, Revision: row.revision, Misfit: row.misfit}, row.fields, row.given)
	}
	if err != nil {
		return nil, err
	}
	return p, e.draft.End(nil, nil)
}

// checkRepetition refuses a batch that would change rows twice, or would silently change none.
func (e *evaluation) checkRepetition(s *Statement, b *program.Batch, o *Batches) error {
	switch {
	case b.Status:
	case b.Starts:
		former, err := e.draft.FormerSelf(b)
		if former == nil || err != nil {
			return err
		}
		return invalid("this may be an unfinished run from before a schema change, or that of a user, "+
			"and it would start at the first row again: exclude the rows that are done, and give that run up with %s", former.AbandonCommand())
	case b.Before.Done && !o.joined && e.usesNow(s):
		return invalid(`nothing was changed: run %d has finished, and 'now' meant its start; `+
			`to run the statement for the present time, add --again, or send "run": %d`, o.Run, o.Run+1)
	}
	o.joined = true
	return nil
}

func (e *evaluation) usesNow(s *Statement) bool {
	var texts []string
	for _, v := range e.args.values {
		if v.Kind() == value.String {
			texts = append(texts, v.Str())
		}
	}
	return UsesNow(s.Text, texts)
}

// abandon gives up a run. The log checks the rights, as for its batches.
func (e *evaluation) abandon(id string) error {
	if format := e.draft.View().Position().Format; format < engine.FormatTenants {
		return invalid("abandoning a run needs format %d, and the group has %d: raise it with lockstep cluster format", engine.FormatTenants, format)
	}
	t, err := e.draft.AbandonRun(id)
	switch {
	case err != nil:
		return err
	case t == nil:
		return invalid("no run has the id %.40q: take one from a plan, an export's warning, or derived.unfinished_statements of the schema", id)
	}
	if _, err := e.access(t); err != nil {
		return e.asAbort(err, false)
	}
	return e.draft.End(nil, nil)
}

// chosen returns the half-deleted row.
func (e *evaluation) chosen(b *program.Batch) ([]newRow, error) {
	key, err := e.table.DecodeKey([]byte(b.Next))
	row := e.emptyRow()
	for i, v := range key {
		column := e.table.Key[i]
		row.fields[column], row.given[column] = v, true
	}
	b.Next += "\x00"
	return []newRow{row}, err
}

// nextRows returns up to some rows in key order, and moves the batch's cursor past them.
func (e *evaluation) nextRows(b *program.Batch, most int) (found []newRow, err error) {
	for size, seen, bytes := most, 0, 0; b.Next < b.Before.End && 2*len(found) < most && seen < maxBatchRows && 2*bytes < maxBatchBytes; {
		to, err := e.draft.WindowBefore(b.Next, b.Before.End, size)
		var all []newRow
		if err == nil {
			all, err = e.find(found, most+max(most, 3000), maxBatchBytes-bytes)
		}
		switch {
		case errors.Is(err, errTooManyRows) && size > 1:
			size, seen = max(1, size/8), maxBatchRows-1
			continue
		case errors.Is(err, errTooManyRows) && len(found) == 0: // the log refuses that row
		case errors.Is(err, errTooManyRows):
			return found, nil
		case err != nil:
			return nil, err
		}
		rows := all[len(found):]
		slices.SortFunc(rows, func(a, b newRow) int { return strings.Compare(a.key, b.key) })
		if found = all; len(found) > most {
			found, to = found[:most], found[most].key
		}
		for i := range rows {
			bytes += rows[i].bytes()
		}
		b.Next, seen, size = to, seen+size, min(2*size, maxWindowRows)
	}
	return found, nil
}

func (e *evaluation) preview(b *program.Batch) (p *Preview, err error) {
	t := e.table
	p = &Preview{Table: t.Name}
	deletes := e.kind == program.Delete
	for _, reached := range t.Cascades() {
		if deletes {
			p.Cascades = append(p.Cascades, reached.Name)
		}
	}
	var counter *cascadeCounter
	if deletes {
		counter = e.newCascadeCounter()
	}
	restricted := e.risks.restricted
	for from := b.Next; from < b.Before.End && err == nil; {
		if from, err = e.draft.Window(from, maxWindowRows); err != nil {
			break
		}
		needsKeys := counter.counts() || restricted && p.Obstacle == ""
		if e.count != nil && !needsKeys {
			err = e.each(e.count.request(e.args, nil), false, func(rows *Rows) error {
				p.Matches += rows.Values()[0].Int()
				return nil
			})
			continue
		}
		last := "" // FROM may have several rows for one
		err = e.each(e.rows.request(e.args, nil), false, func(rows *Rows) error {
			key := rows.Values()[:len(t.Key)]
			if text := string(value.AppendBinary(nil, value.OfList(key))); text != last {
				p.Matches, last = p.Matches+1, text
			}
			step := func() error { return rows.run.charge(seekCost) }
			if counter.counts() {
				if err := counter.add(t, key, step); err != nil {
					return err
				}
			}
			if !restricted || p.Obstacle != "" {
				return nil
			}
			abort, err := e.draft.View().Committed().Obstacle(t, key, step)
			if abort != nil {
				p.Obstacle = abort.Message
			}
			return err
		})
	}
	if counter != nil {
		counter.report(t, p)
	}
	return p, err
}
