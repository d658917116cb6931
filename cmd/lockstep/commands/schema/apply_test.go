package schema

import (
	"fmt"
	"strings"
	"testing"
)

func TestAPlanMentionsDataOnlyWhereThereIsSome(t *testing.T) {
	for _, c := range [][3]string{
		{"drops", "tables.t", ", with all its data"},
		{"drops", "topics.mail", ", with all its data"},
		{"drops", "tables.indexes.columns.c", ", with all its data"},
		{"drops", "tables.t.columns.c.one_of", ""},
		{"drops", "tables.t.references.r", ""},
		{"drops", "tables.t.expires", ""},
		{"drops", "functions.f", ""},
		{"changes", "tables.t.columns.c", ": its value is replaced in every row"},
		{"changes", "tables.t.columns.c.default", ""},
	} {
		var out strings.Builder
		err := schemaText(&out, "g", fmt.Appendf(nil, `{"changed": true, "plan": {%q: [%q]}}`, c[0], c[1]), true)
		if err != nil || !strings.Contains(out.String(), c[1]+c[2]+"\n") {
			t.Errorf("want %q, got %v and:\n%s", c[1]+c[2], err, &out)
		}
	}
}
