package auth

import (
	"testing"

	"lockstep/router/callers"
)

func TestACustomMetricsRoleNeverMixesWithTheBuiltInOne(t *testing.T) {
	directory := func(roles ...callers.Role) *callers.Directory {
		return callers.NewDirectory(true, []callers.Token{{ID: "1", Name: "app", Grants: []callers.Grant{{Role: "metrics", Group: "*"}}}}, roles)
	}
	if d := directory(); checkRoleName(d, "metrics") == nil || !d.Tokens[0].May(callers.Measure, "") {
		t.Error("the built-in role must be reserved, and read the metrics")
	}
	d := directory(callers.Role{Name: "metrics", Document: `{"role":"metrics","group":"bank"}`})
	if checkRoleName(d, "metrics") != nil || d.Tokens[0].May(callers.Measure, "") || len(d.Table("bank").Roles) != 1 {
		t.Error("a custom role must stay editable, and grant only what its document says")
	}
	if checkRoleDeletion(d, "metrics") == nil {
		t.Error("deleting the custom role gives its callers the built-in one")
	}
	if err := checkRoleDeletion(callers.NewDirectory(true, nil, d.Roles), "metrics"); err != nil {
		t.Errorf("an unused role: %v", err)
	}
}
