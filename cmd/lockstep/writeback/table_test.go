package writeback

import (
	"strings"
	"testing"

	"lockstep/router/outline"
)

func TestComputedColumnsAreNeitherWrittenNorCompared(t *testing.T) {
	with := func(columns map[string]outline.Column) *table {
		columns["id"], columns["n"] = outline.Column{Type: "int"}, outline.Column{Type: "int"}
		return &table{Table: outline.Table{Key: []string{"id"}, Columns: columns}}
	}
	computed := with(map[string]outline.Column{"twice": {Type: "int", Computed: "row.n * 2"}})
	if doc, err := computed.transaction(nil); err != nil || strings.Contains(string(doc), "w.values.twice") {
		t.Errorf("%s, %v", doc, err)
	}
	if names := computed.differences(row{"twice": []byte("2")}, row{"twice": []byte("3")}); names != nil {
		t.Errorf("the rows differ in %v", names)
	}
	if err := with(map[string]outline.Column{}).fits(computed); err != nil {
		t.Errorf("an additional computed column: %v", err)
	}
	if with(map[string]outline.Column{"twice": {Type: "int"}}).fits(computed) == nil {
		t.Error("stored values fit into a computed column")
	}
}
