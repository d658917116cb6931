package golden

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
)

// makeFiles returns a group whose files are uploaded, replaced and removed, and expire.
func makeFiles(t testing.TB) *primary {
	p := &courier{primary: newPrimary(t, 31, 60_000)}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatFiles}))
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	p.schema("{}", nil)
	paths := []string{"a", "b c%", "logs/1", "logs/ü", "docs/x/y", "a//b"}
	uploads, seen := map[string]file.Progress{}, map[string]int{}
	rarely := func() bool { return p.rng.IntN(12) == 0 }
	for i := 1; i <= 1000; i++ {
		w := file.Write{Path: paths[p.rng.IntN(len(paths))], Key: fmt.Sprint(p.rng.IntN(2)), Type: "text/plain"}
		w.Data = fmt.Appendf(nil, "%0*d", p.rng.IntN(90), i)
		last := uploads[w.Key+w.Path]
		w.Step = file.Step{
			Begin: last.Content == 0 || rarely(), Finish: p.rng.IntN(4) == 0, Ask: rarely(), Cancel: rarely(),
			Terms:  file.Terms{Only: file.Condition{Absent: rarely()}, RetainMillis: p.rng.Int64N(2) * 600_000},
			Quotas: file.Quotas{Group: 1500, Folder: 500},
		}
		if !w.Step.Begin {
			w.Step.Content, w.Step.Offset = last.Content, max(0, last.Received-p.rng.Int64N(3))
		}
		if rarely() {
			w.Step.SHA256 = sha256.Sum256(w.Data)
		}
		o := p.operate(w.Operation())
		var next file.Progress
		if seen[o.Code]++; o.Committed && len(o.Result) > 0 {
			p.must(json.Unmarshal(o.Result, &next))
		}
		uploads[w.Key+w.Path] = next
		if rarely() {
			seen[p.operate(file.Remove(w.Path, file.Condition{})).Code]++
		}
		if due := p.Position().FilesDueMillis; due != 0 && due <= p.now && rarely() {
			p.operate(file.Housekeep())
		}
		if i%250 == 0 {
			p.checkpoint()
		}
	}
	for _, code := range []string{"", file.CodeUnknown, file.CodeChanged, file.CodeQuota, file.CodeChecksum, file.CodeUpload} {
		if seen[code] == 0 {
			t.Errorf("no operation ends with the code %q: %v", code, seen)
		}
	}
	return p.primary
}
