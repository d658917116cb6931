package router

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/router/callers"
)

// Another program's View may lack SQLRights, like fakeView.
func TestAViewWithoutSQLRightsRefusesRestrictedCallers(t *testing.T) {
	for _, c := range []struct {
		name           string
		authentication bool
		grant          callers.Grant
		reads, writes  bool
	}{
		{"no authentication", false, callers.Grant{}, true, true},
		{"admin", true, callers.Grant{Role: access.Admin, Group: access.All}, true, true},
		{"writer", true, callers.Grant{Role: access.Writer, Group: "bank"}, true, true},
		{"reader", true, callers.Grant{Role: access.Reader, Group: "bank"}, true, false},
		{"writer of another group", true, callers.Grant{Role: access.Writer, Group: "shop"}, false, false},
		{"custom role", true, callers.Grant{Role: "clerk", Group: "bank"}, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			ann := callers.Token{ID: "t1", Name: "ann", Grants: []callers.Grant{c.grant}}
			directory := callers.NewDirectory(c.authentication, []callers.Token{ann}, nil)
			st := &statement{
				sqlRequest: &sqlRequest{rq: &Request{Directory: directory, Caller: directory.ByID("t1")}},
				group:      &localGroup{Group: newBank(t), name: "bank"},
				view:       &fakeView{SQLView: emptySQLView{}},
			}
			err := st.checkRights()
			if allowed := err == nil; allowed != c.reads {
				t.Errorf("a long read: got the error %v, want allowed = %t", err, c.reads)
			}
			_, err = st.draft(engine.DraftOptions{})
			if allowed := err == nil; allowed != c.writes {
				t.Errorf("a transaction: got the error %v, want allowed = %t", err, c.writes)
			}
		})
	}
}

type emptySQLView struct{ SQLView }

func (emptySQLView) Unguarded() *engine.View { return new(engine.View) }
