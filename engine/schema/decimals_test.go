package schema_test

import (
	"strings"
	"testing"

	"lockstep/engine/schema"
)

func TestOnlyNumbersThatMayBeDecimalsKeepTheirDigits(t *testing.T) {
	for document, want := range map[string]string{
		"tables: {t: {columns: {a: {type: decimal, one_of: [+.50, -01., 1.e2, 0.12345678901234567890]}}}}": "[0.50,-1.0,1.0e+2,0.12345678901234567890]",
		"tables: {t: {columns: {a: {type: decimal}, b: {type: double, from: 1.50}}}}":                      `"from":1.5,`,
		"{procedures: {p: {params: {a: [{b: decimal}]}}}, schedules: {s: {params: {a: [{b: 1.50}]}}}}":     `"b":1.50}`,
		"procedures: {p: {params: {decimal: int}, steps: [{let: {decimal: 1.50}}], return: decimal}}":      `"decimal":1.5}`,
	} {
		for range 2 { // the second time from its canonical form
			doc, problems := schema.Parse([]byte(document))
			if problems != nil {
				t.Fatal(problems)
			}
			if document = string(doc.Canonical()); !strings.Contains(document, want) {
				t.Errorf("%s lacks %s", document, want)
			}
		}
	}
}
