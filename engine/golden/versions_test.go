package golden

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// makeVersions returns a group that gets format 7 while an admin and a writer use the files below
// access.Versions. Only that format has rules for them.
func makeVersions(t testing.TB) *primary {
	p := newPrimary(t, 44, 1000)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatFiles}))
	p.schema("{}", nil)
	table := access.Table{On: true}
	for _, role := range []string{access.Admin, access.Writer} {
		table.Callers = append(table.Callers, access.Caller{ID: role, Name: role, Roles: []string{role}})
	}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	as := func(role string, op program.Typed) outcome.Outcome {
		p.counter++
		it := entry.Item{ID: entry.ID{Key: fmt.Sprint("k", p.counter), Caller: role}, Token: role, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
		b := entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Called: true, Items: []entry.Item{it}}
		return p.order(entry.AppendBatch(nil, &b))[0].Outcome
	}
	named := func(content string) string {
		return fmt.Sprintf("%sweb/%x", access.Versions, sha256.Sum256([]byte(content)))
	}
	whole := file.Step{Begin: true, Finish: true}
	kept := file.Step{Begin: true, Finish: true, Terms: file.Terms{RetainMillis: 3_600_000}}
	put := func(path string, step file.Step, content string) program.Typed {
		return (&file.Write{Path: path, Key: "whole", Step: step, Data: []byte(content)}).Operation()
	}
	var begun file.Progress
	early := file.Write{Path: named("b"), Key: "early", Step: file.Step{Begin: true}, Data: []byte("c")}
	p.must(json.Unmarshal(as(access.Admin, early.Operation()).Result, &begun))
	early.Step = file.Step{Finish: true, Content: begun.Content}

	for _, format := range []uint32{engine.FormatFiles, engine.FormatGuards} {
		p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: format}))
		for i, c := range []struct {
			role string
			op   program.Typed
			code string // from format 7 on
		}{
			{access.Admin, put(named("a"), whole, "a"), ""},
			{access.Admin, put(named("a"), whole, "b"), file.CodeChecksum},
			{access.Admin, put(named("a"), kept, "a"), program.CodeInvalid},
			{access.Admin, put(access.Versions+"notes", whole, "a"), program.CodeInvalid},
			{access.Admin, file.Remove(access.Versions+"notes", file.Condition{}), file.CodeUnknown},
			{access.Writer, put("$tasks2/notes", kept, "a"), ""},
			{access.Writer, file.Remove(named("a"), file.Condition{}), access.Code},
			{access.Writer, put(named("a"), whole, "a"), access.Code},
			{access.Admin, file.Remove(named("a"), file.Condition{}), ""},
		} {
			if format < engine.FormatGuards {
				c.code = ""
			}
			if o := as(c.role, c.op); o.Code != c.code {
				t.Errorf("format %d, case %d: got %q %s, want %q", format, i, o.Code, o.Message, c.code)
			}
		}
		p.checkpoint()
	}
	if o := as(access.Writer, file.Cancel(new(access.Admin), early.Key, early.Path)); o.Code != access.Code {
		t.Errorf("a writer cancels an admin's upload with the code %q", o.Code)
	}
	p.checkpoint()
	if o := as(access.Admin, early.Operation()); o.Code != file.CodeChecksum {
		t.Errorf("an upload of other content from format 6 ends with the code %q", o.Code)
	}
	p.checkpoint()

	decided := as(access.Admin, put(named("a"), whole, "a")).Revision
	deployed := as(access.Admin, put(named("b"), whole, "b")).Revision
	for i, revision := range []uint64{decided, deployed, deployed} {
		if o, want := as(access.Admin, file.Prune(named("a"), access.Versions+"web/", revision)), []string{file.CodeChanged, "", file.CodeUnknown}[i]; o.Code != want {
			t.Errorf("prune %d: got %q %s, want %q", i, o.Code, o.Message, want)
		}
	}
	p.checkpoint()
	return p
}
