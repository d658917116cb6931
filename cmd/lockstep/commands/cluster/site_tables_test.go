package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"lockstep/router/api"
)

func TestAPlanSaysThatItKeepsUnappliedEntries(t *testing.T) {
	var out strings.Builder
	err := failoverTable(&out, &api.FailoverPlan{Groups: []api.KeptGroup{{Group: "bank", Revision: 7, Unapplied: 2, Heard: 8}}})
	if err != nil || !strings.Contains(out.String(), "7 or later") || !strings.Contains(out.String(), "perhaps up to 8") {
		t.Errorf("%v:\n%s", err, &out)
	}
}

func TestSiteStatusSaysWhyItsFiguresAreOld(t *testing.T) {
	var out strings.Builder
	err := siteTable(&out, json.RawMessage(`{"active": "east", "standby": "west", "groups": [{"group": "bank", "node": "n4", "lag": 2, "reason": "its copies are away"}]}`))
	if err != nil || !strings.Contains(out.String(), "its copies are away") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
