package node_test

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/recording"
)

// Programs before format 8 take a recording with settings for damaged.
func TestARecordingHasSettingsUnlessTheyAreDeclined(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	for _, m := range nodes { // the second one relays
		m.awaitFormat(engine.NewestFormat)
		for _, c := range []struct {
			query, header string
			want          bool
		}{
			{"", "", true},
			{"?settings=true", "", true},
			{"", "Lockstep-End: true", true},
			{"?settings=false", "Lockstep-End: true", false},
		} {
			answer := m.open("GET", m.bankPath()+"/export"+c.query, nil, c.header)
			s, err := recording.Summarize(answer.Body)
			answer.Body.Close()
			if has := s.Settings != ""; err != nil || has != c.want {
				t.Errorf("%s, %+v: the settings are %q, %v", m.cfg.Name, c, s.Settings, err)
			}
		}
	}
}

func TestAForkNamesTheRolesThatReachIt(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, `tables: {notes: {key: [id], columns: {id: {type: int}}}}`)
	m.answers(admin, "PUT", "/v1/roles/member", `{"role": "member", "group": "g*", "read": ["notes"]}`, 201)
	m.answers(admin, "PUT", "/v1/roles/exact", `{"role": "exact", "group": "g", "read": ["notes"]}`, 201)
	m.grant(admin, "reports", "reader@g-*", "writer@g", "operator")
	owner := m.grant(admin, "owner", "admin@g*")

	m.answers(admin, "POST", "/v1/groups/g-before/restore?history=true&from=g", "", 201, `"roles":["admin@g*","member","reader@g-*"]`)
	if text := m.answers(owner, "POST", "/v1/groups/g-other/restore?history=true&from=g", "", 201, `"hidden_roles":3`); strings.Contains(text, `"roles"`) {
		t.Errorf("an admin of some groups learns the names of roles: %s", text)
	}
	if text := m.answers(admin, "POST", "/v1/groups/closed/restore?history=true&from=g", "", 201); strings.Contains(text, `roles"`) {
		t.Errorf("no role covers this name: %s", text)
	}
}
