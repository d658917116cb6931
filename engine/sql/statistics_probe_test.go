package sql

import (
	"bytes"
	"testing"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/schema"
)

// rowCounter counts the reads of a table's rows, but not those of its indexes.
type rowCounter struct {
	keyspace.Reader
	prefix []byte
	reads  int
}

func (r *rowCounter) Get(key, dst []byte) ([]byte, bool, error) {
	if bytes.HasPrefix(key, r.prefix) {
		r.reads++
	}
	return r.Reader.Get(key, dst)
}

func (r *rowCounter) NewIter(lower, upper []byte) keyspace.Iterator {
	if bytes.HasPrefix(lower, r.prefix) {
		r.reads++
	}
	return r.Reader.NewIter(lower, upper)
}

func TestTheProbeOfAnIndexFetchesNoRows(t *testing.T) {
	const columns = "key: [id], columns: {id: {type: int}, customer: {type: int}, until: {type: timestamp}}, indexes: {by_customer: {columns: [customer]}}"
	g := newGroup(t, "# ordered\ntables: {lasting: {"+columns+"}, expiring: {"+columns+", expires: until}}")
	for name, expires := range map[string]bool{"lasting": false, "expiring": true} {
		g.write("execute", "insert into "+name+" select value, value % 10, '2030-01-01' from generate_series(1, 30)")
		table := g.view.Compiled().Table(name)
		customer, _ := table.Column("customer")
		var index *schema.Index
		for _, x := range table.Indexes {
			if x.Columns[0] == customer {
				index = x
			}
		}
		counter := &rowCounter{Reader: g.store, prefix: keyspace.Prefix(keyspace.Rows, table.ID)}
		view := must(engine.OpenView(counter, g.view.Compiled(), g.env))
		s := must(takeSample(view, table))
		counter.reads = 0
		if rows := must(s.probe(view, table, index)); rows < 2.99 || rows > 3.01 || counter.reads > 0 {
			t.Errorf("%s: the probe finds %.2f rows per customer, and reads the table %d times", name, rows, counter.reads)
		}
		if (table.Expiry != nil) != expires {
			t.Errorf("%s: the probe has changed the table's expiry", name)
		}
	}
}
