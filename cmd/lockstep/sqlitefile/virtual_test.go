package sqlitefile

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyAModulesOwnTablesAreLeftOut(t *testing.T) {
	for using, want := range map[string]string{
		`fts5(x)`:                                      "f_node",
		`fts5(x, content='f_content')`:                 "f_content f_node",
		`FTS4(content="f_content", x)`:                 "f_content f_node",
		`fts5(x, content='', columnsize = 0)`:          "f_content f_docsize f_node",
		`fts5(content, rtree)`:                         "f_node",
		`fts5(x, content='', contentless_unindexed=1)`: "f_node",
	} {
		path, _ := create(t, fmt.Sprintf(`CREATE TABLE f_content(x); CREATE TABLE f_docsize(x); CREATE TABLE f_node(x); PRAGMA writable_schema=on;
			INSERT INTO sqlite_schema VALUES ('table', 'f', 'f', 0, 'CREATE VIRTUAL TABLE f USING %s')`, strings.ReplaceAll(using, "'", "''")))
		db := open(t, path)
		var got []string
		for _, table := range db.Tables {
			got = append(got, table.Source)
		}
		if strings.Join(got, " ") != want || strings.Contains(want, "f_docsize") == strings.Contains(strings.Join(db.Remarks, "\n"), "f_docsize") {
			t.Errorf("%s: the tables are %v, want %s; left out: %v", using, got, want, db.Omitted)
		}
	}
}
