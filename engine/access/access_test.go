package access_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockstep/engine/access"
)

func genTable() *rapid.Generator[access.Table] {
	name := rapid.StringMatching(`[a-z0-9]{1,8}`)
	return rapid.Custom(func(t *rapid.T) access.Table {
		table := access.Table{On: rapid.Bool().Draw(t, "on"), Roles: rapid.SliceOfN(rapid.String(), 0, 3).Draw(t, "documents")}
		ids := rapid.SliceOfNDistinct(name, 0, 6, rapid.ID).Draw(t, "ids")
		slices.Sort(ids)
		for _, id := range ids {
			table.Callers = append(table.Callers, access.Caller{
				ID: id, Name: name.Draw(t, "name"), ExpiresMillis: rapid.Int64Min(0).Draw(t, "expires"),
				Roles: rapid.SliceOfN(name, 0, 3).Draw(t, "roles"),
			})
		}
		return table
	})
}

// Decoding is the inverse of encoding, a table has only one encoding, and truncated
// tables are rejected.
func TestTablesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := genTable().Draw(t, "table")
		raw := table.Append(nil)
		got, err := access.Decode(raw)
		if err != nil || !bytes.Equal(got.Append(nil), raw) {
			t.Fatalf("%+v is read as %+v (%v)", table, got, err)
		}
		for n := range raw {
			if _, err := access.Decode(raw[:n]); !errors.Is(err, access.ErrCorrupt) {
				t.Fatalf("cut to %d of %d bytes: %v", n, len(raw), err)
			}
		}
	})
}

// A rollout that replaces another leaves a task with a third role. A refused table would hold up revocations too.
func TestATableHasRoomForEveryRoleOfEveryTask(t *testing.T) {
	var table access.Table
	for i := range access.MaxCallers + 512*3 {
		table.Callers = append(table.Callers, access.Caller{ID: fmt.Sprintf("t%016x", i), Name: "task:mailer", Roles: []string{"writer"}})
	}
	if got, err := access.Decode(table.Append(nil)); err != nil || len(got.Callers) != len(table.Callers) {
		t.Error(err)
	}
}

// No input may cause a panic, and every accepted table has only one encoding.
func FuzzTable(f *testing.F) {
	table := access.Table{On: true, Callers: []access.Caller{{ID: "1", Name: "a", Roles: []string{"reader"}}}, Roles: []string{"{}"}}
	f.Add(table.Append(nil))
	f.Fuzz(func(t *testing.T, raw []byte) {
		got, err := access.Decode(raw)
		if err == nil && !bytes.Equal(got.Append(nil), raw) {
			t.Fatalf("%x is accepted, but encoded as %x", raw, got.Append(nil))
		}
	})
}

// Parsing any document gives either a role or problems. A role that is written can be
// parsed again.
func FuzzRole(f *testing.F) {
	for _, doc := range []string{
		"role: teller\ncall: [transfer]\n",
		"role: r\ngroup: 'orders-*'\ncall: [{procedure: p, when: \"params.a < 1\", rows: {t: \"row.x == caller.name\"}}]\nread: ['*']\nemit: [a]\n",
		"role: r\nappend: [a]\nconsume: [a, {topic: b, consumer: c}]\nread: [{topic: a}, t]\n",
		`{"role": "r", "write": [{"table": "t", "when": "true"}]}`,
	} {
		f.Add([]byte(doc))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		r, problems := access.Parse(src)
		if (r == nil) != (problems != nil) {
			t.Fatalf("%q gives neither a role nor problems", src)
		}
		if r == nil {
			return
		}
		text, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		again, problems := access.Parse(text)
		if problems != nil {
			t.Fatalf("%s was rejected: %v", text, problems)
		}
		if twice, _ := json.Marshal(again); string(twice) != string(text) {
			t.Fatalf("%s\nbecomes\n%s", text, twice)
		}
	})
}

func TestWhatIsWrongWithARole(t *testing.T) {
	for doc, want := range map[string]string{
		"call: [a]":              `the field "role" is missing`,
		"role: admin\ncall: [a]": "role (line 1): admin is built in; choose another name",
		"role: r":                "the role allows nothing: say what its holders may call, read, write, emit, append or consume, or which files they may use",
		"role: r\ncalls: [a]":    `calls (line 2): unknown field "calls"; known here: role, group, call, read, write, emit, files, functions, users, holds, lookups, append, consume`,
		"role: r\ncall: [{procedure: '*', when: 'true'}]": "call[0] (line 2): a condition is for one procedure, for each has its own fields: name it",
		"role: r\nread: [{table: a, rows: {b: x}}]":       `read[0].rows (line 2): unknown field "rows"; known here: table, when`,
		"role: r\nread: [{topic: a, when: x}]":            `unknown field "when"; known here: topic`,
		"role: r\nconsume: [{topic: a, consumer: ''}]":    "leave it out to permit all",
		"role: r\nconsume: [{consumer: c}]":               `the field "topic" is missing`,
		"role: r\nread: ['a b']":                          `read[0] (line 2): "a b" is no name of a table; * stands for all of them`,
	} {
		_, problems := access.Parse([]byte(doc))
		if len(problems) != 1 || !strings.HasSuffix(problems[0].String(), want) {
			t.Errorf("%s\ngives %v, want %s", doc, problems, want)
		}
	}
}

func TestPatternsOfGroups(t *testing.T) {
	for _, c := range []struct {
		pattern, group string
		covers         bool
	}{
		{"*", "bank", true}, {"bank", "bank", true}, {"bank", "bank2", false}, {"orders-*", "orders-eu", true},
		{"orders-*", "order", false}, {"*-eu", "orders-eu", true}, {"a*b*c", "abbc", true}, {"a*b*c", "acb", false}, {"a*a", "a", false},
	} {
		if got := access.Covers(c.pattern, c.group); got != c.covers {
			t.Errorf("%s covers %s: %t", c.pattern, c.group, got)
		}
	}
}
