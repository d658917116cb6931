package access

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestEachUserIsACallerOfItsOwn(t *testing.T) {
	name := rapid.OneOf(rapid.StringN(1, -1, MaxUserBytes), rapid.StringMatching(`[a~:/ ]{1,70}`))
	rapid.Check(t, func(t *rapid.T) {
		token, a, b := strings.Repeat("t", rapid.IntRange(1, MaxIssuerBytes).Draw(t, "token")), name.Draw(t, "a"), name.Draw(t, "b")
		caller := UserCaller(token, a)
		imitation := strings.TrimPrefix(caller, token+":")
		if len(caller) > MaxNameBytes || strings.ContainsAny(caller, " /\x00") || TokenName(caller) != token ||
			(caller == UserCaller(token, b)) != (a == b) || (caller == UserCaller(token, imitation)) != (a == imitation) {
			t.Fatalf("%q and %q: %q", a, b, caller)
		}
	})
}

func TestTheLargestSessionFitsIntoTheLog(t *testing.T) {
	s := Session{Role: strings.Repeat("r", MaxNameBytes), ExpiresMillis: 1 << 60, User: User{
		Name: strings.Repeat("u", MaxUserBytes), Claims: strings.Repeat("c", MaxClaimsBytes), Inspected: true, Rate: 1e6, Concurrency: 1e6, Cost: 1e12}}
	text := s.TokenID("0123456789ab")
	if id, got := SplitTokenID(text); id != "0123456789ab" || got != s || len(text) > entry.MaxUserTokenBytes {
		t.Errorf("%d bytes give %s, %+v", len(text), id, got)
	}
}

func TestAUserIsOneSegmentOfAPath(t *testing.T) {
	rules := FileRules{Read: []string{"a/{caller.user}/", "{caller.claims.n}/", "{caller.claims.list}/", "{caller.claims.none}/", "b/{caller.user}", "c{caller.user}/", "all/"}}
	for u, want := range map[User]string{
		{Name: "x/%2F", Claims: `{"n":7,"list":["a"]}`}: "a/x%2F%252F/ 7/ all/",
		{}: "all/",
	} {
		if got := strings.Join(rules.of(u).Read, " "); got != want {
			t.Errorf("%+v has %s, want %s", u, got, want)
		}
	}
}

func TestWhatAConditionNeedsOfItsRow(t *testing.T) {
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.NewestVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	doc, _ := schema.Parse([]byte("tables: {t: {key: [a], columns: {a: {type: string}, b: {type: string}, c_revision: {type: int}}}}"))
	s, _, _ := program.Build(nil, doc, env)
	for when, want := range map[string]string{ // the columns, whether it needs more, and whether the key is enough
		"row.a == 'b'":                                "{[0] false true}",
		"row._revision > 5":                           "{[3] true false}",
		"row.c_revision > 5":                          "{[2] false false}",
		"// it's\nrow. b == 'x'":                      "{[1] false false}",
		"[row].all(r, r.b == '')":                     "{[0 1 2 3] true false}",
		"row.b == r'\\' && m != null && row.a == 'x'": "{[0 1 0] true false}",
		"[row.a].exists(m, m == 'x')":                 "{[0] false true}",
		"[m].exists(m, m != null)":                    "{[0] true true}",
		"// it's\nm != null && m.b == 'this'":         "{[0] true true}",
	} {
		r, problems := Parse(fmt.Appendf(nil, `{"role": "r", "lookups": {"m": {"table": "t", "key": ["row.a"]}}, "read": [{"table": "t", "when": %q}]}`, when))
		if problems != nil {
			t.Fatal(problems)
		}
		if has := compile(r, s, env, nil); len(has.read) != 1 || fmt.Sprint(has.read[0].needs) != want {
			t.Errorf("%s: %+v, want %s", when, has, want)
		}
	}
}
