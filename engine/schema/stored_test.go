package schema_test

import (
	"bytes"
	"testing"

	"lockstep/engine/schema"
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
