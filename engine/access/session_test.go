package access

import (
	"slices"
	"testing"
)

func TestASessionHasAtMostTheRightsOfItsToken(t *testing.T) {
	for _, c := range []struct {
		held []string
		role string
		want []string
	}{
		{[]string{Admin}, Writer, []string{Writer}},
		{[]string{Admin}, "teller", []string{"teller"}},
		{[]string{Writer}, Reader, []string{Reader}},
		{[]string{Writer}, "teller", []string{"teller"}},
		{[]string{"teller", "clerk"}, "clerk", []string{"clerk"}},
		{[]string{"teller", "clerk"}, "", []string{"teller", "clerk"}},
		{[]string{Writer}, Admin, nil},
		{[]string{Writer}, Operator, nil},
		{[]string{Operator}, Reader, nil},
		{[]string{Reader}, "teller", nil}, // the role may permit writes
		{[]string{"teller"}, Reader, nil},
	} {
		table := Table{On: true, Callers: []Caller{{ID: "1", Name: "app", Roles: c.held}}}
		who := Who{Name: "app", Token: Session{Role: c.role, ExpiresMillis: 5}.TokenID("1")}
		if got := table.RolesOf(who); !slices.Equal(got, c.want) {
			t.Errorf("a session of %v with the role %q has %v, want %v", c.held, c.role, got, c.want)
		}
		seen := slices.DeleteFunc(slices.Clone(c.want), func(role string) bool { return !slices.Contains(c.held, role) })
		if got := table.HeldRoles(who); !slices.Equal(got, seen) {
			t.Errorf("in a session of %v with the role %q, procedures see %v, want %v", c.held, c.role, got, seen)
		}
	}
}

func TestASessionEndsWithItsToken(t *testing.T) {
	for token, want := range map[int64]int64{0: 50 + graceMillis, 20: 20, 900_000: 50 + graceMillis} {
		table := Table{On: true, Callers: []Caller{{ID: "1", Name: "app", Roles: []string{Writer}, ExpiresMillis: token}}}
		j, who := &Judge{table: &table}, Who{Name: "app", Token: "1//50"}
		if !j.Free(who, want-1) || j.Free(who, want) {
			t.Errorf("with a token that expires at %d, the session doesn't end at %d", token, want)
		}
	}
}

func TestAMalformedSessionIsNobody(t *testing.T) {
	table := Table{On: true, Callers: []Caller{{ID: "1", Name: "app", Roles: []string{Admin}}}}
	for _, id := range []string{"1/", "1/reader", "1/reader/", "1/reader/0", "1/reader/-5", "1/reader/5/5", "2/reader/5"} {
		if c, ok := table.find(Who{Name: "app", Token: id}); ok {
			t.Errorf("%q stands for %+v", id, c)
		}
	}
}
