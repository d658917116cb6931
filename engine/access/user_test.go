package access

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockstep/engine/entry"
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
