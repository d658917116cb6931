package schema_test

import (
	"bytes"
	"strings"
	"testing"

	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/zones"
)

// The input serves as a user's document and as a stored one.
func FuzzStored(f *testing.F) {
	const files = `{"files": {"a.yaml": "time_zones: [Asia/Tokyo]\ntables: {z: [1, {b: 2, a: 1}]}", "b.yaml": "tables: {a: {}}\ntopics:"}}`
	doc, problems := zones.ParseSchema([]byte(files))
	if problems != nil {
		f.Fatal(problems)
	}
	f.Add([]byte(files))
	f.Add(doc.Stored())
	f.Fuzz(func(t *testing.T, src []byte) {
		doc, _ := zones.ParseSchema(src)
		if doc == nil {
			if doc, _ = schema.Reparse(src); doc == nil {
				return
			}
		}
		if _, problems := schema.Parse(doc.Canonical()); problems != nil {
			return // beyond a limit
		}
		again, err := schema.Reparse(doc.Stored())
		if err != nil || !again.Same(doc) || again.Moved(doc) {
			t.Fatalf("%q doesn't come back: %v", doc.Stored(), err)
		}
		if written, problems := schema.Parse(again.AsWritten()); problems != nil || !bytes.Equal(written.Canonical(), doc.Canonical()) {
			t.Fatalf("%s is not %s: %v", again.AsWritten(), doc.Canonical(), problems)
		}
	})
}

func TestDigitsSurviveYAML(t *testing.T) {
	doc, _ := schema.Parse([]byte(`procedures: {p: {params: {a: decimal}, return: [1.50, 1e3, 2.5E2, 15e-2, -1e-07, 1e0]}}`))
	text, err := tree.JSONToYAML(doc.AsWritten())
	again, _ := schema.Parse(text)
	if err != nil || !again.Same(doc) || !bytes.Contains(doc.Canonical(), []byte("[1.50,1.0e+3,2.5e+2,1.5e-1,-0.1e-6,0.1e+1]")) {
		t.Errorf("%s became %s (%v)", doc.Canonical(), again.Canonical(), err)
	}
}

func TestAnApostropheHidesNoProblem(t *testing.T) {
	_, problems := schema.Parse([]byte(`{topics: it's late, tables: 1}`))
	if len(problems) != 2 || strings.Contains(problems[1].Detail, "comma") {
		t.Errorf("got %v", problems)
	}
}
