package importer

import (
	"fmt"
	"hash/maphash"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/outline"
)

// maxUnwritten keeps the keys of a dry run within about 300 MB.
const maxUnwritten = 10_000_000

// Unwritten has the keys that a dry run would have written to the targets of references. The group
// checks each batch alone, and so rejects the rows that refer to them. The zero value is empty.
type Unwritten struct {
	hash maphash.Hash
	keys map[uint64]struct{}
}

// dryReferences applies Unwritten to the rows of one table.
type dryReferences struct {
	*Unwritten
	own      keyOf
	isTarget bool
	targets  map[string]keyOf // by "table.reference", with which a rejection begins
	notify   func(string)
}

// keyOf reads the key of a table from some columns of the input.
type keyOf struct {
	table   string
	columns *keyWatch
}

// newDryReferences returns nil unless the job is a dry run that knows its table.
func newDryReferences(j *job) (*dryReferences, error) {
	if !j.DryRun || j.Matcher == nil {
		return nil, nil
	}
	doc, err := outline.Read(j.Matcher.document)
	if err != nil {
		return nil, err
	}
	table := doc.Name(j.Matcher.name)
	d := &dryReferences{Unwritten: j.Unwritten, own: keyOf{table, j.keys}, targets: map[string]keyOf{}, notify: j.Notify}
	if d.Unwritten == nil {
		d.Unwritten = &Unwritten{}
	}
	if d.keys == nil {
		d.keys = map[uint64]struct{}{}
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
		d.targets[table+"."+name] = keyOf{r.Table, columns}
	}
	return d, nil
}

func (d *dryReferences) hashOf(k keyOf, row []byte) (hash uint64, known bool) {
	if k.columns == nil || !k.columns.encodeKey(row, &lang.Tx{}) {
		return 0, false
	}
	d.hash.Reset()
	d.hash.WriteString(k.table + "\x00")
	d.hash.Write(k.columns.encoded)
	return d.hash.Sum64(), true
}

// accept takes back the rejections of the rows whose target would exist, and counts them.
func (d *dryReferences) accept(items []item) (count int64) {
	for i := range items {
		it := &items[i]
		if it.Rejected != nil && it.Rejected.Code == program.CodeReferenceViolation {
			name, _, _ := strings.Cut(it.Rejected.Reason, " ")
			target, known := d.hashOf(d.targets[name], it.Row)
			if _, exists := d.keys[target]; known && exists {
				it.Rejected = nil
				count++
			}
		}
		if it.Rejected == nil {
			d.remember(it.Row)
		}
	}
	return count
}

func (d *dryReferences) remember(row []byte) (key uint64, ok bool) {
	if !d.isTarget || len(d.keys) == maxUnwritten {
		return 0, false
	}
	if key, ok = d.hashOf(d.own, row); ok {
		d.keys[key] = struct{}{}
	}
	if len(d.keys) == maxUnwritten {
		d.notify(fmt.Sprintf("a dry run remembers %d keys, so it may wrongly reject references to later rows of the input", maxUnwritten))
	}
	return key, ok
}
