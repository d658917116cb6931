package importer

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/client"
	"lockstep/router/outline"
)

// maxUnwritten keeps the keys of a dry run within about 300 MB.
const maxUnwritten = 10_000_000

// Unwritten has the keys that a dry run would have written to the targets of references. The group
// checks each batch alone, and so rejects the rows that refer to them. The zero value is empty.
type Unwritten struct {
	hash maphash.Hash
	keys map[uint64]struct{}
	// awaited has the first line that needs each missing key, by "table.reference".
	awaited map[string]map[uint64]int64
}

// Dangling fails if the rows of all tables leave a postponed reference without a target.
func (u *Unwritten) Dangling() (err error) {
	for _, name := range slices.Sorted(maps.Keys(u.awaited)) {
		var lines []int64
		for key, line := range u.awaited[name] {
			if _, ok := u.keys[key]; !ok {
				lines = append(lines, line)
			}
		}
		if len(lines) > 0 {
			err = errors.Join(err, fmt.Errorf("the import could not add the reference %s: line %d refers to a row that is missing or rejected; fix the input", name, slices.Min(lines)))
		}
	}
	return err
}

// dryReferences applies Unwritten to the rows of one table.
type dryReferences struct {
	*Unwritten
	own        keyOf
	isTarget   bool
	references map[string]outline.Reference
	targets    map[string]keyOf // by reference
	postponed  []string
	counters   map[string]int64 // of the key's sequences, as the import would have left them; missing if unknown
	columns    []string
	notify     func(string)
}

// keyOf reads the key of a table from some columns of the input.
type keyOf struct {
	table   string
	columns *keyWatch
}

// newDryReferences returns nil unless the job is a dry run that knows its table.
func newDryReferences(ctx context.Context, j *job) (*dryReferences, error) {
	if !j.DryRun || j.Matcher == nil {
		return nil, nil
	}
	doc, err := outline.Read(j.Matcher.document)
	if err != nil {
		return nil, err
	}
	table := doc.Name(j.Matcher.name)
	d := &dryReferences{Unwritten: j.Unwritten, own: keyOf{table, j.keys}, targets: map[string]keyOf{}, notify: j.Notify}
	d.references, d.postponed, d.columns = doc.Tables[table].References, j.Postponed, j.columns
	if d.Unwritten == nil {
		d.Unwritten = &Unwritten{}
	}
	if d.keys == nil {
		d.keys, d.awaited = map[uint64]struct{}{}, map[string]map[uint64]int64{}
	}
	for _, t := range doc.Tables {
		for _, r := range t.References {
			d.isTarget = d.isTarget || r.Table == table
		}
	}
	for name, r := range doc.Tables[table].References {
		m := *j.Matcher
		m.table.Key = r.Columns
		columns, err := newKeyWatch(&m, j.columns)
		if err != nil {
			return nil, err
		}
		d.targets[name] = keyOf{r.Table, columns}
	}
	return d, d.readCounters(ctx, j)
}

func (d *dryReferences) readCounters(ctx context.Context, j *job) (err error) {
	if !slices.ContainsFunc(j.Matcher.table.Key, j.Matcher.IsSequence) {
		return nil
	}
	if d.counters, err = j.client.Sequences(ctx, j.Group, j.Table); client.HasCode(err, "forbidden") {
		if d.isTarget {
			j.Notify("the caller may not read the counters of " + j.Table + ", so a dry run rejects references to the rows that they would number")
		}
		return nil
	}
	for column, last := range d.counters {
		d.counters[column] = max(last, j.Counters[column])
	}
	return err
}

func (d *dryReferences) hashOf(k keyOf, row []byte) (hash uint64, known bool) {
	if !k.columns.encodeKey(row, &lang.Tx{}) {
		return 0, false
	}
	return d.hashOfEncoded(k), true
}

func (d *dryReferences) hashOfEncoded(k keyOf) uint64 {
	d.hash.Reset()
	d.hash.WriteString(k.table + "\x00")
	d.hash.Write(k.columns.encoded)
	return d.hash.Sum64()
}

// countExcused adds the rows that only a dry run rejects to the result of their batch.
func (j *job) countExcused(ctx context.Context, b *batch, result *client.ImportResult) error {
	if j.dry == nil {
		return nil
	}
	excused := j.dry.accept(b.items)
	var existing int64
	if j.Existing == "update" && len(excused) > 0 {
		// A rejection doesn't say whether the row exists. The group skips those that do, whatever they refer to.
		probe, err := j.send(ctx, &batch{items: excused, existing: "skip"}, j.note, true)
		if err != nil {
			return err
		}
		existing = probe.Skipped
	}
	result.Updated += existing
	result.Inserted += int64(len(excused)) - existing
	return nil
}

// accept takes back the rejections of the rows whose target would exist, and returns these rows.
func (d *dryReferences) accept(items []item) (excused []item) {
	for i := range items {
		it := &items[i]
		if it.Rejected != nil && len(it.Rejected.references) > 0 && d.excuse(it) {
			it.Rejected = nil
			excused = append(excused, *it)
		}
		if it.Rejected == nil {
			d.remember(it.Row)
		}
	}
	return excused
}

// excuse reports whether the import would accept a row that references have rejected. Otherwise the
// rejection names the first that remains.
func (d *dryReferences) excuse(it *item) bool {
	later := map[string]uint64{}
	for _, name := range it.Rejected.references {
		r, ok := d.references[name]
		if !ok {
			return false // the schema has changed meanwhile
		}
		target, known := d.hashOf(d.targets[name], it.Row)
		switch _, exists := d.keys[target]; {
		case known && exists:
		case known && slices.Contains(d.postponed, name):
			later[d.own.table+"."+name] = target
		default:
			message := d.own.table + "." + name + " refers to a row that is not in " + r.Table
			it.reject(client.RejectedRow{Code: program.CodeReferenceViolation, Columns: r.Columns, Message: message}, d.columns)
			return false
		}
	}
	for name, target := range later {
		if d.awaited[name] == nil {
			d.awaited[name] = map[uint64]int64{}
		}
		if lines := d.awaited[name]; lines[target] == 0 && len(lines) < maxUnwritten {
			lines[target] = it.Line
		}
	}
	return true
}

// remember numbers an accepted row as the import would, and keeps its key.
func (d *dryReferences) remember(row []byte) {
	if !d.isTarget || len(d.keys) == maxUnwritten {
		return
	}
	w := d.own.columns
	w.read(row)
	for i := range w.key {
		c := &w.columns[i]
		if last, ok := d.counters[c.name]; ok {
			if !c.given {
				c.value, c.given = value.OfInt(last+1), true
			}
			d.counters[c.name] = max(last, c.value.Int())
		}
	}
	if w.encodeRead(&lang.Tx{}) {
		d.keys[d.hashOfEncoded(d.own)] = struct{}{}
	}
	if len(d.keys) == maxUnwritten {
		d.notify(fmt.Sprintf("a dry run remembers %d keys, so it may wrongly reject references to later rows of the input", maxUnwritten))
	}
}
