package access

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

const boardSchema = `
tables:
  members: {key: [tenant, user], columns: {tenant: {type: string}, user: {type: string}}}
  tickets: {key: [tenant, n], columns: {tenant: {type: string}, n: {type: int}}}
procedures:
  titles: {body: "scan tickets as all\nreturn all"}
  close: {params: {tenant: string}, body: "call drop(tenant: params.tenant)"}
  drop: {private: true, params: {tenant: string}, body: "delete tickets[params.tenant, 1]"}`

func board(t *testing.T, language uint32, source string) *program.Compiled {
	t.Helper()
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(language)
	}
	if err != nil {
		t.Fatal(err)
	}
	doc, problems := schema.Parse([]byte(source))
	if problems != nil {
		t.Fatal(problems)
	}
	s, _, problems := program.Build(nil, doc, env)
	if problems != nil {
		t.Fatal(problems)
	}
	return s
}

func roleWith(t *testing.T, rules string) *Role {
	t.Helper()
	r, problems := Parse([]byte("role: r\n" + rules))
	if problems != nil {
		t.Fatal(problems)
	}
	return r
}

// wantEach checks that there is one text for each part, which has it.
func wantEach[T any](t *testing.T, rules string, got []T, parts []string) {
	t.Helper()
	ok := len(got) == len(parts)
	for i := 0; ok && i < len(got); i++ {
		ok = strings.Contains(fmt.Sprint(got[i]), parts[i])
	}
	if !ok {
		t.Errorf("%s\ngives %v, want %q", rules, got, parts)
	}
}

const (
	membership = "lookups: {m: {table: members, key: [row.tenant, caller.user]}}\n"
	ownTickets = membership + "read: [{table: tickets, when: m != null}]\n"
)

func TestFilesOfARoleWithLookupsNeedACondition(t *testing.T) {
	s := board(t, lang.NewestVersion, boardSchema)
	role := func(when string) *Role { return roleWith(t, ownTickets+"files: {read: [a/]"+when+"}") }
	wantEach(t, "no condition", breachesOf(role(""), s), []string{"files: this role keeps its files"})
	wantEach(t, "intended", breachesOf(role(", when: 'true'"), s), nil)
	wantEach(t, "the lookup of rows", role(", when: m != null").Check(s, s.Env()), []string{"add a lookup whose key uses only caller"})
	for when, want := range map[string]bool{"caller.name == 'ann'": true, "caller.name == 'bob'": false, "m != null": false, "nonsense": false} {
		document, _ := role(", when: " + when).MarshalJSON()
		j := NewJudge(&Table{On: true, Roles: []string{string(document)}, Callers: []Caller{{ID: "1", Name: "ann", Roles: []string{"r"}}}}, s, s.Env(), true)
		if got := j.ReadsFiles(Who{Name: "ann", Token: "1"}, 0, "a/"); got != want {
			t.Errorf("when %s: it reads %t", when, got)
		}
	}
}

func TestPrefixesWithMistakenPlaceholders(t *testing.T) {
	s, released := board(t, lang.NewestVersion, boardSchema), board(t, lang.UpkeepVersion-1, boardSchema)
	for prefix, refused := range map[string]bool{
		"a/{m.tenant}/": true, "{user}": true, "a/${user}/": true, "{claims.x}/": true, "{caller}/": true, "{ caller.user }/": true,
		"{caller.user}/": false, "{users}/": false, "{a.b}/": false, "{m}/": false, "{callers}/": false, "{3F2504E0}/": false,
	} {
		rules, want := fmt.Sprintf("files: {read: [%q]}", prefix), []string(nil)
		if refused {
			want = []string{"write {caller.user} or {caller.claims.NAME} as a whole segment"}
		}
		wantEach(t, rules, roleWith(t, ownTickets+rules).Check(s, s.Env()), want)
		if !strings.Contains(prefix, callerMark) {
			wantEach(t, rules, roleWith(t, rules).Check(released, released.Env()), nil)
		}
	}
}

func TestWhatIsWrongWithALookup(t *testing.T) {
	s := board(t, lang.NewestVersion, boardSchema)
	const thrice = "read: [{table: tickets, when: m != null}]\nwrite: [{table: tickets, when: m != null}]\ncall: [{procedure: close, rows: {tickets: m != null}}]"
	for rules, want := range map[string]string{
		membership + "call: [{procedure: close, when: m != null}]":                                                     "call[0].when (line 3): the key of the lookup m uses row, which a call's when doesn't have: write rows: {TABLE: CONDITION}",
		"lookups: {m: {table: members, key: [params.tenant, caller.user]}}\nread: [{table: tickets, when: m != null}]": "read[0].when (line 3): the key of the lookup m uses params, which only calls have",
		"lookups: {m: {table: members, key: [row.tenant]}}\n" + thrice:                                                 "give a value for each",
		"lookups: {m: {table: members, key: [row.tenant, caller.usr]}}\n" + thrice:                                     "lookups.m.key[1]",
		"lookups: {m: {table: gone, key: [row.tenant]}}\n" + thrice:                                                    `lookups.m.table (line 2): the group's schema has no table "gone"`,
	} {
		r := roleWith(t, rules)
		wantEach(t, rules, r.Check(s, s.Env()), []string{want})
		if has := compile(r, s, s.Env(), nil); len(has.call)+len(has.read)+len(has.write) > 0 {
			t.Errorf("%s\npermits %+v", rules, has)
		}
	}
	r, old := roleWith(t, membership+thrice), board(t, lang.UpkeepVersion-1, boardSchema)
	wantEach(t, thrice, r.Check(old, old.Env()), []string{"a lookup needs language 8"})
	if has := compile(r, old, old.Env(), nil); len(has.call)+len(has.read)+len(has.write) > 0 {
		t.Errorf("an earlier language permits %+v", has)
	}
	next := board(t, lang.NewestVersion, strings.Replace(boardSchema, "members:", "staff:", 1))
	wantEach(t, thrice, r.Broken(s, next), []string{`each rule that uses lookups.m.table of the role r will permit nothing until the role is corrected: the group's schema has no table "members"`})
}
