package configuration

import (
	"strings"
	"testing"

	"lockstep/cmd/lockstep/schemachange"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

func TestAnInterimRolePermitsOnlyWhatBothVersionsDo(t *testing.T) {
	env, _ := lang.NewEnv()
	s, problems := schemachange.Build(env, nil, []byte(`{tables: {t: {key: [id], columns: {id: {type: int}}}}, procedures: {p: {return: "1"}, q: {return: "2"}}}`))
	if problems != nil {
		t.Fatal(problems)
	}
	role := func(fields string) *access.Role {
		r, problems := access.Parse([]byte("{role: r, emit: [e], " + fields + "}"))
		if problems != nil {
			t.Fatal(fields, problems)
		}
		return r
	}
	const (
		narrow = "{procedure: p, rows: {t: row.id == 1}}"
		wide   = "{procedure: p, rows: {t: row.id > 0}}"
		member = "lookups: {m: {table: t, key: [row.id]}}, read: [{table: t, when: m != null}]"
	)
	for _, c := range []struct{ was, is, want string }{
		{"call: [p]", "call: [q, p], users: true", "call: [p]"},
		{`call: ["*"]`, "call: [q, new]", "call: [q]"},
		{"call: [p, q]", "call: [q, " + narrow + "]", "call: [q]"},
		{"call: [" + narrow + "]", "call: [p]", ""},
		{"call: [" + narrow + ", " + wide + "]", "call: [" + wide + "]", ""},
		{"call: [q, " + narrow + ", " + wide + "]", "call: [" + narrow + ", " + wide + "]", "call: [" + narrow + ", " + wide + "]"},
		{"read: [t]", "write: [t]", "read: [t]"},
		{"read: [t]", "read: [{table: t, when: row.new}]", ""},
		{
			"read: [{table: t, when: row.id > 1 // why}]", "read: [{table: t, when: row.id < 9}]",
			`read: [{table: t, when: "(row.id > 1 // why\n) && (row.id < 9\n) // restricted-by-apply"}]`,
		},
		{member + ", call: [p]", member, member},
		{member, strings.Replace(member, "row.id", "row.id + 1", 1), ""},
		{"files: {read: [a/, b/]}", "group: shop, files: {read: [b/]}", "group: shop, files: {read: [b/]}"},
	} {
		v := overlap{env: env, schemas: []*program.Compiled{s}}
		want, _ := role(c.want).MarshalJSON()
		for _, was := range []string{c.was, c.want} { // a repeated apply begins with the interim form
			if got, _ := v.of(role(was), role(c.is)).MarshalJSON(); !same(got, want) {
				t.Errorf("from %s to %s: got %s, want %s", was, c.is, got, want)
			}
		}
	}
}
