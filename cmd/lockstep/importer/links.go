package importer

import (
	"cmp"
	"hash/maphash"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/value"
	"lockstep/router/outline"
)

// hashSeed is read-only.
var hashSeed = maphash.MakeSeed()

// keyOf reads the key of a table or an index from some columns of a row.
type keyOf struct {
	table   string
	columns *keyWatch
}

// keyOf takes the names of the values in rows that are arrays.
func (m *Matcher) keyOf(table string, columns, names []string) (keyOf, error) {
	keyed := *m
	keyed.table.Key = nil
	for _, name := range columns {
		keyed.table.Key = append(keyed.table.Key, cmp.Or(m.newNames[name], name))
	}
	w, err := newKeyWatch(&keyed, names)
	return keyOf{table, w}, err
}

// hash is equal for a row's key and for a reference to it.
func (k keyOf) hash(row []byte) (hash uint64, known bool) {
	k.columns.read(row)
	return k.hashOfRead()
}

func (k keyOf) hashOfRead() (hash uint64, known bool) {
	w := k.columns
	if !w.encodeRead(&lang.Tx{}) || slices.ContainsFunc(w.columns[:w.key], func(c watched) bool { return !c.given && c.opaque }) {
		return 0, false
	}
	return maphash.String(hashSeed, k.table) ^ maphash.Bytes(hashSeed, w.encoded), true
}

// given returns the values of the row that was read last, with null for those that it lacks.
func (k keyOf) given() []value.Value {
	values := make([]value.Value, k.columns.key)
	for i := range values {
		if c := k.columns.columns[i]; c.given {
			values[i] = c.value
		}
	}
	return values
}

// links reads the key and the references of a table's rows.
type links struct {
	own        keyOf
	references map[string]outline.Reference
	targets    map[string]keyOf // by reference
	isTarget   bool
}

func newLinks(m *Matcher, names []string) (*links, error) {
	if m == nil {
		return nil, nil
	}
	doc, err := outline.Read(m.document)
	if err != nil {
		return nil, err
	}
	table := doc.Name(m.name)
	l := &links{references: doc.Tables[table].References, targets: map[string]keyOf{}, isTarget: doc.IsTarget(table)}
	for name, r := range l.references {
		if l.targets[name], err = m.keyOf(r.Table, r.Columns, names); err != nil {
			return nil, err
		}
	}
	l.own, err = m.keyOf(table, m.table.Key, names)
	return l, err
}
