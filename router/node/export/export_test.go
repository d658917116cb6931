package export

import (
	"errors"
	"strings"
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/feed"
	"lockstep/router/api"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
)

func hasCode(err error, code string) bool {
	var p *api.Problem
	return errors.As(err, &p) && p.Code == code
}

// openFilter returns the filter of a reader that may see everything.
func openFilter(t *testing.T, o api.ChangesOptions) *feedFilter {
	t.Helper()
	f, err := newFeedFilter(nodetest.Process(t).Env, &o)
	if err != nil {
		t.Fatal(err)
	}
	f.sees = func(string) bool { return true }
	if err := f.show(&replica.View{Who: access.Who{Name: "reader"}}, f.sees("")); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestFilterKeepsOnlyRequestedChanges(t *testing.T) {
	for want, o := range map[string]api.ChangesOptions{
		"accounts orders paid sent": {},
		"paid":                      {Topics: []string{"paid"}},
		"orders paid sent":          {Where: "table == 'orders'"},
		"accounts paid sent":        {Where: "size(table) > decimal('6.5')"},
	} {
		e := &feed.Event{
			Changes:  []feed.RowChange{{Table: "accounts"}, {Table: "orders"}},
			Messages: []feed.Message{{Topic: "paid"}, {Topic: "sent"}},
		}
		left, err := openFilter(t, o).apply(e)
		var got []string
		for _, c := range e.Changes {
			got = append(got, c.Table)
		}
		for _, m := range e.Messages {
			got = append(got, m.Topic)
		}
		if !left || err != nil || strings.Join(got, " ") != want {
			t.Errorf("got %v, %v, %v; want %s", got, left, err, want)
		}
	}
}

func TestLosingAccessEndsTheFeed(t *testing.T) {
	f := openFilter(t, api.ChangesOptions{})
	f.sees = func(string) bool { return false }
	if err := f.show(&replica.View{Who: access.Who{Name: "reader"}}, f.sees("")); !hasCode(err, "forbidden") {
		t.Errorf("got %v, want forbidden", err)
	}
}

func TestRecordingsAreLimited(t *testing.T) {
	ex := New(Deps{})
	var release func()
	for range maxExports {
		var err error
		if release, err = ex.Reserve(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := ex.ExportLocal(t.Context(), &replica.Replica{}, api.ExportOptions{}); !hasCode(err, "overloaded") {
		t.Errorf("got %v, want overloaded", err)
	}
	release()
	if _, err := ex.Reserve(); err != nil {
		t.Errorf("after a release: %v", err)
	}
}
