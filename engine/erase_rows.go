package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/internal/erase"
	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
)

// A row keeps the values of dropped, converted and abandoned columns until it is written. Such a column is dead
// once no schema, kept drop, earlier revision or running change can read it. A sweep strips those from the rows.
// It is no write: the row keeps its revision, and every reader sees what it saw before.

// liveColumns has the columns of a table that something can still read.
type liveColumns struct {
	ids  []rows.ColumnID // ascending
	next rows.ColumnID   // no row has this column or a later one
}

// liveTables returns the tables whose rows are stored, by their numbers. It includes dropped ones.
func (m *Machine) liveTables() (map[uint32]liveColumns, error) {
	if m.compiled == nil {
		return nil, nil
	}
	layouts := slices.Clone(m.compiled.Layout.Tables)
	if m.change != nil {
		layouts = append(layouts, m.change.next.Layout.Tables...)
	}
	for _, d := range m.drops.list {
		if d.Column == "" {
			layouts = append(layouts, d.Table)
		}
	}
	for _, past := range m.history.schemas {
		lost, err := m.tablesWithLosses(past)
		if err != nil {
			return nil, err
		}
		layouts = append(layouts, lost...)
	}
	tables := map[uint32]liveColumns{}
	for _, t := range layouts {
		live := tables[t.ID]
		live.next = max(live.next, t.NextColumn)
		for _, c := range t.Columns {
			live.ids = append(live.ids, c.ID)
		}
		tables[t.ID] = live
	}
	for id, live := range tables {
		for _, d := range m.drops.columns[id] {
			live.ids = append(live.ids, d.Table.Columns[0].ID)
		}
		slices.Sort(live.ids)
		live.ids = slices.Compact(live.ids)
		tables[id] = live
	}
	return tables, nil
}

// tablesWithLosses returns the tables of a replaced schema that its successor has dropped or narrowed.
func (m *Machine) tablesWithLosses(past pastSchema) ([]schema.TableLayout, error) {
	if len(past.tables)+len(past.narrowed) == 0 {
		return nil, nil
	}
	// The store has the layout, because a commit follows every schema change.
	raw, ok, err := m.store.Get(keyspace.PastKey(keyspace.LayoutKey(), past.version), nil)
	if err != nil || !ok {
		return nil, errors.Join(err, keyspace.Missing(ok, "layout of a replaced schema"))
	}
	layout, err := schema.DecodeLayout(raw)
	return slices.DeleteFunc(layout.Tables, func(t schema.TableLayout) bool {
		return !slices.Contains(past.tables, t.ID) && !slices.Contains(past.narrowed, t.ID)
	}), err
}

// deadColumns lists the tables that have dead columns, in the order of their numbers.
func (m *Machine) deadColumns() (list []erase.DeadColumns, err error) {
	tables, err := m.liveTables()
	for _, id := range slices.Sorted(maps.Keys(tables)) {
		live := tables[id]
		if ever := int(live.next) - 1; ever > len(live.ids) {
			list = append(list, erase.DeadColumns{Table: id, Count: uint32(ever - len(live.ids))})
		}
	}
	return list, err
}

// stripRows is the stage of a sweep for rows.
func (s *sweeper) stripRows() (done bool, err error) {
	if len(s.Tables) == 0 {
		return true, nil
	}
	tables, err := s.m.liveTables()
	if err != nil {
		return false, err
	}
	// The later items of the entry may have been executed ahead, on rows that are about to be replaced.
	s.m.speculation.end()
	for len(s.Tables) > 0 && s.left.some() {
		live, exists := tables[s.Tables[0]]
		if exists {
			if done, err := s.stripTable(s.Tables[0], live.ids); !done || err != nil {
				return false, err
			}
		}
		s.Tables, s.Cursor = s.Tables[1:], nil
	}
	return len(s.Tables) == 0, nil
}

func (s *sweeper) stripTable(table uint32, live []rows.ColumnID) (done bool, err error) {
	var columns rows.Columns
	var changed []replacement
	prefix := keyspace.Prefix(keyspace.Rows, table)
	done = true
	err = s.m.rows.ScanStored(s.from(prefix), keyspace.PrefixEnd(prefix), func(key, stored []byte) (bool, error) {
		if !s.pass(key, stored) {
			done = false
			return false, nil
		}
		var stripped []byte
		err := columns.Open(stored)
		if err == nil {
			stripped, err = columns.Only(live)
		}
		if err != nil {
			return false, fmt.Errorf("a row of table number %d is damaged: %w", table, err)
		}
		if stripped != nil {
			changed = append(changed, replacement{slices.Clone(key), stripped})
		}
		return true, nil
	})
	for _, r := range changed {
		s.m.rows.Rewrite(r.key, r.value)
		s.m.written += len(r.key) + len(r.value)
		s.left.cost -= rowPutCost
	}
	return done, err
}
