package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/program"
	"lockstep/router/outline"
)

// Rows calls visit with each row of a table, if there is one. names are the columns that all rows have,
// in the order of those that are arrays.
type Rows func(table string, visit func(names []string, row []byte) error) error

// strangers are the keys that mean one row in the input, and may mean another in the group.
type strangers struct {
	document []byte
	keys     map[uint64]bool
	tables   map[string]bool // that have some
}

// FindStranger describes a row that an import would attach to a stranger, or returns "". A stranger is
// a row that got the number of another from a second sequence. replace says that the input's rows win.
// If only is not empty, the input's other tables aren't imported.
func FindStranger(document []byte, input, group Rows, replace bool, only string) (string, error) {
	if only == "" || !replace {
		return findStranger(document, input, group, replace, only)
	}
	// The table's rows win against their own strangers, but not against those of their parents.
	if found, err := findStranger(document, input.of(func(t string) bool { return t == only }), group, true, ""); found != "" || err != nil {
		return found, err
	}
	others := group.of(func(t string) bool { return t != only })
	return findStranger(document, input, others, false, only)
}

// of leaves out the other tables.
func (r Rows) of(chosen func(table string) bool) Rows {
	return func(table string, visit func([]string, []byte) error) error {
		if !chosen(table) {
			return nil
		}
		return r(table, visit)
	}
}

func findStranger(document []byte, input, group Rows, replace bool, only string) (string, error) {
	doc, err := outline.Read(document)
	if err != nil {
		return "", err
	}
	s := strangers{document, map[uint64]bool{}, map[string]bool{}}
	order, _ := doc.Order(slices.Sorted(maps.Keys(doc.Tables)))
	for _, table := range order {
		if doc.IsTarget(table) && doc.Tables[table].Numbered() {
			if err := s.compare(table, input, group); err != nil {
				return "", err
			}
		}
	}
	losing, winning, whose := input, group, "the input's"
	if replace {
		losing, winning, whose = group, input, "the group's"
	}
	for _, table := range order {
		if slices.ContainsFunc(slices.Collect(maps.Values(doc.Tables[table].References)), func(r outline.Reference) bool { return s.tables[r.Table] }) {
			if found, err := s.child(table, losing, winning); found != "" && table == cmp.Or(only, table) || err != nil {
				return whose + " " + found, err
			}
		}
	}
	return "", nil
}

// scan passes each row with the hash of its key.
func scan(document []byte, rows Rows, table string, visit func(l *links, key uint64, row []byte) error) error {
	m, err := NewMatcher(document, table, nil, nil)
	if err != nil {
		return err
	}
	var l *links
	return rows(table, func(names []string, row []byte) (err error) {
		if l == nil {
			if l, err = newLinks(m, names); err != nil {
				return err
			}
		}
		key, _ := l.own.hash(row)
		return visit(l, key, row)
	})
}

func withinMemory(table string, rows int) error {
	if rows > maxUnwritten {
		return fmt.Errorf("%s has over %d rows, too many to compare; if equal numbers mean the same row, add --same-rows", table, maxUnwritten)
	}
	return nil
}

// compare finds the keys whose rows differ in the columns of the input.
func (s *strangers) compare(table string, input, group Rows) error {
	var all keyOf
	stored := map[uint64]uint64{}
	return scan(s.document, input, table, func(l *links, key uint64, row []byte) (err error) {
		if w := l.own.columns; all.columns == nil { // only now are the columns known
			if all, err = w.matcher.keyOf(table, w.names, w.names); err != nil {
				return err
			}
			err = scan(s.document, group, table, func(_ *links, key uint64, row []byte) error {
				stored[key], _ = all.hash(row)
				return withinMemory(table, len(stored))
			})
		}
		if theirs, ok := stored[key]; ok {
			if ours, _ := all.hash(row); ours != theirs {
				s.keys[key], s.tables[table] = true, true
			}
		}
		return err
	})
}

// child finds a row that stays although its parent loses. A child that loses too is a stranger to its own children.
func (s *strangers) child(table string, losing, winning Rows) (found string, err error) {
	loses := map[uint64]bool{}
	err = scan(s.document, winning, table, func(_ *links, key uint64, _ []byte) error {
		loses[key] = true
		return withinMemory(table, len(loses))
	})
	if err != nil {
		return "", err
	}
	err = scan(s.document, losing, table, func(l *links, key uint64, row []byte) error {
		for _, target := range l.targets {
			switch parent, _ := target.hash(row); {
			case !s.keys[parent]:
			case loses[key]:
				s.keys[key], s.tables[table] = true, true
			default:
				found = cmp.Or(found, fmt.Sprintf("row %s of %s refers to the row %s of %s", program.KeyText(l.own.given()), table, program.KeyText(target.given()), target.table))
			}
		}
		return nil
	})
	return found, err
}
