package callers_test

import (
	"slices"
	"testing"
	"time"

	"lockstep/engine/access"
	"lockstep/router/callers"
)

func grants(t *testing.T, list ...string) (out []callers.Grant) {
	t.Helper()
	for _, text := range list {
		g, err := callers.ParseGrant(text)
		if err != nil || g.String() != text {
			t.Fatalf("%s is read as %v (%v)", text, g, err)
		}
		out = append(out, g)
	}
	return out
}

// A group's table has only the callers with a role in it, and those roles' documents.
func TestTableOfAGroup(t *testing.T) {
	d := callers.NewDirectory(true, []callers.Token{
		{ID: "2", Name: "ann", Grants: grants(t, "teller", "reader@shop")},
		{ID: "1", Name: "bob", Grants: grants(t, "writer@shop-*")},
		{ID: "3", Name: "max", Grants: grants(t, "admin")},
		{ID: "4", Name: "eve", Grants: grants(t, "teller@shop", "gone")},
	}, []callers.Role{
		{Name: "unread", Document: `{"role":"unread","colour":"blue"}`}, {Name: "teller", Document: `{"role":"teller","group":"bank","call":["transfer"]}`},
	})
	for group, want := range map[string]access.Table{
		"bank": {On: true, Callers: []access.Caller{{ID: "2", Name: "ann", Roles: []string{"teller"}}, {ID: "3", Name: "max", Roles: []string{"admin"}}, {ID: "4", Name: "eve", Roles: []string{"gone"}}},
			Roles: []string{`{"role":"teller","group":"bank","call":["transfer"]}`}},
		"shop-1": {On: true, Callers: []access.Caller{{ID: "1", Name: "bob", Roles: []string{"writer"}}, {ID: "3", Name: "max", Roles: []string{"admin"}}, {ID: "4", Name: "eve", Roles: []string{"gone"}}}},
	} {
		if got := d.Table(group); string(got.Append(nil)) != string(want.Append(nil)) {
			t.Errorf("%s: %+v, want %+v", group, got, want)
		}
	}
	if got := d.Admins(time.Now()); !slices.Equal(got, []string{"max"}) {
		t.Errorf("admins are %v", got)
	}
}

// Each query that uses its caller asks for the table.
func TestATableCopiesNoCallersOfOtherGroups(t *testing.T) {
	d := callers.NewDirectory(true, []callers.Token{{ID: "1", Name: "bob", Grants: grants(t, "writer@shop")}}, nil)
	if n := testing.AllocsPerRun(10, func() { d.Table("bank") }); n != 0 {
		t.Errorf("an empty table takes %v allocations", n)
	}
}

// Each right includes the lower ones within its groups. A role in one group only allows viewing
// the cluster.
func TestRights(t *testing.T) {
	token := func(list ...string) *callers.Token { return &callers.Token{Grants: grants(t, list...)} }
	for _, c := range []struct {
		who   *callers.Token
		right callers.Right
		group string
		may   bool
	}{
		{nil, callers.View, "", false}, {nil, callers.View, "bank", false},
		{token("operator"), callers.Operate, "", true}, {token("operator"), callers.View, "bank", true}, {token("operator"), callers.Administer, "", false},
		{token("admin@bank"), callers.Administer, "bank", true}, {token("admin@bank"), callers.Administer, "", false},
		{token("admin@bank"), callers.View, "shop", false}, {token("reader@bank"), callers.View, "", true},
		{token("teller"), callers.View, "bank", false},
	} {
		if got := c.who.May(c.right, c.group); got != c.may {
			t.Errorf("%+v: %s in %q: %t", c.who, c.right, c.group, got)
		}
	}
}

// A caller can send one second's requests at once. A refusal says when to retry. Callers don't
// affect each other.
func TestRates(t *testing.T) {
	var u callers.Usage
	slow, free, now := &callers.Token{ID: "1", Limits: callers.Limits{Rate: 10}}, &callers.Token{ID: "2"}, time.Unix(1000, 0)
	for i := range 25 {
		over, none := u.Enter(slow, now), u.Enter(free, now)
		if (over.Limit == "") != (i < 10) || i >= 10 && over != (callers.Over{Limit: callers.LimitRate, Wait: 100 * time.Millisecond}) || none.Limit != "" {
			t.Fatalf("request %d is over %v, and one without a limit %v", i, over, none)
		}
	}
	if now = now.Add(100 * time.Millisecond); u.Enter(slow, now).Limit != "" || u.Enter(slow, now).Limit == "" {
		t.Error("want exactly one request admitted after the wait")
	}
	if wait := u.Pace(slow, 20, now); wait != 2*time.Second {
		t.Errorf("a stream pauses for %v after 20 lines, want 2s", wait)
	}
}

// A caller at its concurrency limit is refused until a request ends.
func TestConcurrency(t *testing.T) {
	var u callers.Usage
	till, now := &callers.Token{ID: "1", Limits: callers.Limits{Concurrency: 2}}, time.Unix(1000, 0)
	for i, want := range []string{"", "", callers.LimitConcurrency, callers.LimitConcurrency} {
		if over := u.Enter(till, now); over.Limit != want {
			t.Fatalf("request %d is over %q, want %q", i, over.Limit, want)
		}
	}
	u.Leave(till)
	if u.Enter(till, now).Limit != "" || u.Enter(till, now).Limit == "" {
		t.Error("want exactly one request admitted after one has ended")
	}
}

// Cost is charged afterwards and delays the next request. The delay has a limit.
func TestCost(t *testing.T) {
	var u callers.Usage
	till, now := &callers.Token{ID: "1", Limits: callers.Limits{Cost: 1000}}, time.Unix(1000, 0)
	u.Spend(till, 1000, now)
	if over := u.Enter(till, now); over.Limit != "" {
		t.Fatalf("a second's cost at once is over %v", over)
	}
	u.Spend(till, 500, now)
	if over := u.Enter(till, now); over != (callers.Over{Limit: callers.LimitCost, Wait: 500 * time.Millisecond}) || u.Owes(till, now) != over {
		t.Errorf("one and a half second's cost is over %v", over)
	}
	if over := u.Enter(till, now.Add(500*time.Millisecond)); over.Limit != "" {
		t.Errorf("after its wait it is over %v", over)
	}
	u.Spend(till, 1<<60, now)
	if over := u.Enter(till, now); over.Wait != time.Minute {
		t.Errorf("the longest wait is %v, want a minute", over.Wait)
	}
}
