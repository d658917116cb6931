package exporter

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/router/columntype"
)

// These are limits of PostgreSQL.
const (
	maxPostgresName = 63
	// maxPostgresKey is the size of an index's entry after compression. Each column adds a few bytes.
	maxPostgresKey, postgresKeyPadding = 2704 - 16, 12
)

var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

// postgres has what a dump must do so that PostgreSQL loads it.
type postgres struct {
	warn    func(string)
	lose    func(string)
	tables  []string // the names so far
	rounded []bool   // by column of the present table
	indexes []postgresIndex
	later   []byte // statements for the end
	names   map[*Table]postgresNames
	unkeyed []*Table // their key may fail
}

// postgresNames are the names of a table and its columns in the dump.
type postgresNames struct {
	table   string
	columns []string
}

// postgresIndex is the key or an index of the present table.
type postgresIndex struct {
	what, statement string
	columns         []int
	unique, mayFail bool
}

// name returns a name that PostgreSQL accepts and that isn't taken. Otherwise it would refuse the
// name of a system column, and cut a long one without regard to the others.
func (p *postgres) name(place, name string, taken func(string) bool) string {
	chosen := name[:min(len(name), maxPostgresName)]
	for n := 2; taken(chosen); n++ {
		suffix := fmt.Sprint("_", n)
		chosen = name[:min(len(name), maxPostgresName-len(suffix))] + suffix
	}
	if chosen != name {
		p.warn(fmt.Sprintf("%s: PostgreSQL can't have this name, so the dump calls it %s", place, chosen))
	}
	return chosen
}

// begin returns the names of a table and its columns in the dump.
func (p *postgres) begin(t *Table) (table string, columns []string) {
	table = p.name("table "+t.Name, t.Name, func(name string) bool { return slices.Contains(p.tables, name) })
	p.tables = append(p.tables, table)
	for _, c := range t.columns {
		columns = append(columns, p.name("table "+t.Name+", column "+c.Name, c.Name, func(name string) bool {
			return slices.Contains(systemColumns, name) || slices.Contains(columns, name) || name != c.Name && t.column(name) >= 0
		}))
	}
	p.names[t] = postgresNames{table, columns}
	p.rounded, p.indexes = make([]bool, len(columns)), nil
	add := func(what, statement string, x index) {
		var at []int
		var names []string
		for _, c := range x.Columns {
			at, names = append(at, t.column(c)), append(names, columns[t.column(c)])
		}
		p.indexes = append(p.indexes, postgresIndex{what: what, statement: fmt.Sprintf(statement, sqlNames(table), sqlNames(names...)), columns: at, unique: x.Unique})
	}
	add("the primary key", "ALTER TABLE %s ADD PRIMARY KEY (%s);", index{t.key, true})
	for _, name := range slices.Sorted(maps.Keys(t.indexes)) {
		add("the index "+name, "CREATE "+t.indexes[name].kind()+" ON %s (%s);", t.indexes[name]) // PostgreSQL chooses a name
	}
	return table, columns
}

// check records what PostgreSQL does to a row.
func (p *postgres) check(t *Table, cells []cell) {
	for i, c := range cells {
		if !p.rounded[i] && columntype.Of(t.columns[i].Type).HasNanoseconds(c.text) {
			p.rounded[i] = true
			p.lose(fmt.Sprintf("table %s, %s: PostgreSQL will round %s, and others like it, to microseconds", t.Name, t.place(cells, i), c.text))
		}
	}
	for i := range p.indexes {
		x, size := &p.indexes[i], 0
		for _, c := range x.columns {
			size += len(cells[c].text) + postgresKeyPadding
		}
		why := ""
		if rounded := slices.IndexFunc(x.columns, func(c int) bool { return p.rounded[c] }); rounded >= 0 && x.unique {
			why = "rounding may make two rows equal"
		} else if size > maxPostgresKey {
			why = "the values may be too long"
		}
		if why != "" && !x.mayFail {
			x.mayFail = true
			p.lose(fmt.Sprintf("table %s, %s: %s for %s in PostgreSQL; the dump then loads all rows without it, and says so",
				t.Name, t.place(cells, x.columns[0]), why, x.what))
		}
	}
}

// end keeps a table's indexes for the end of the dump. They would take names such as orders_pkey, which a later table may have.
func (p *postgres) end(t *Table) {
	if p.indexes[0].mayFail {
		p.unkeyed = append(p.unkeyed, t)
	}
	for _, x := range p.indexes {
		if x.mayFail {
			x.statement = fmt.Sprintf("DO $$BEGIN %s\nEXCEPTION WHEN program_limit_exceeded OR unique_violation THEN RAISE WARNING 'the table %s lacks %s: %%', SQLERRM; END$$;",
				x.statement, t.Name, x.what)
		}
		p.later = append(append(p.later, x.statement...), '\n')
	}
}

// preferOwnTables returns a statement if a table's name could otherwise mean one of PostgreSQL's catalog.
func preferOwnTables(table string) string {
	if !strings.HasPrefix(table, "pg_") {
		return ""
	}
	return "DO $$BEGIN PERFORM set_config('search_path', current_setting('search_path') || ', pg_catalog', true); END$$;\n"
}
