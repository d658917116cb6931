package schema

import (
	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// MaxSQLNameBytes is part of the language version. It is above the limits of other databases.
const MaxSQLNameBytes = 256

// InSQL says how SQL shows a column. It lets a table look as it did in the database that it came from.
type InSQL struct {
	SQLName   string // in results; empty: its own name
	SQLHidden bool   // * leaves it out, and so does an INSERT that names no columns
}

// compileInSQL reads sql_name and sql_hidden.
func compileInSQL(col *Column, c tree.Cursor, env *lang.Env) {
	if env.Version() < lang.SafetyVersion {
		return
	}
	col.SQLHidden = c.Field("sql_hidden").Flag()
	at := c.Field("sql_name")
	if !at.Here() {
		return
	}
	name, ok := at.Text()
	if ok && (name == "" || len(name) > MaxSQLNameBytes) {
		at.Fail(tree.Invalid, "sql_name has %d bytes; it needs 1 to %d", len(name), MaxSQLNameBytes)
	}
	col.SQLName = name
}

// checkInSQL refuses a table whose * would have no column, or two of one name.
func (t *Table) checkInSQL(columns tree.Cursor) {
	shown := map[string]string{} // by the name in results
	for _, col := range t.Columns {
		if col.SQLHidden {
			continue
		}
		name := col.ResultName()
		if other, taken := shown[name]; taken {
			columns.Field(col.Name).Fail(tree.Invalid, "%s and %s would both be called %q in SQL's results; change a sql_name", other, col.Name, name)
		}
		shown[name] = col.Name
	}
	if len(shown) == 0 {
		columns.Fail(tree.Invalid, "every column has sql_hidden, so * would have none; remove it from one")
	}
}

// ResultName returns the name that the column has in the result of a *.
func (c *Column) ResultName() string {
	if c.SQLName != "" {
		return c.SQLName
	}
	return c.Name
}
