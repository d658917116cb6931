package export

import (
	"fmt"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// checkTypes rejects a where that uses a decimal or a date without converting it. It sees them as
// text, so new.total > 100 would never match, and new.total > old.total would compare characters.
func (f *feedFilter) checkTypes() error {
	for _, name := range f.tableNames() {
		t := f.table(name)
		if !f.shown[name] {
			continue
		}
		for _, read := range f.unconverted {
			if kind := kindRead(t, read); kind == lang.KDecimal || kind == lang.KDate {
				return invalidWhere(fmt.Sprintf("%s is a %s in the table %s, and a filter sees it as text: write %[2]s(%[1]s), or string(%[1]s) for the text", read, kind, name), "")
			}
		}
	}
	return nil
}

// kindRead returns the type of the column that a read such as new.total or key[0] means in a table.
func kindRead(t *schema.Table, read string) lang.Kind {
	if row, column, _ := strings.Cut(read, "."); row == "old" || row == "new" {
		if _, typ, ok := t.RowType.Field(column); ok {
			return typ.Kind
		}
	}
	for i, column := range t.Key {
		if read == fmt.Sprintf("key[%d]", i) {
			return t.Columns[column].Type.Kind
		}
	}
	return lang.KNull
}
