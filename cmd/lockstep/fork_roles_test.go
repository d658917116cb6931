package main

import (
	"strings"
	"testing"
)

func TestSlowForkNamesTheRolesThatReachIt(t *testing.T) {
	t.Parallel()
	server, admin := securedNode(t, jobsSchema)
	run := func(args ...string) string { return strings.TrimSpace(must(t, append(args, admin...)...)) }
	run("role", "apply", tempFile(t, "member.yaml", "{role: member, group: 'bank*', append: [jobs]}"))
	run("token", "create", "reports", "--role", "reader@bank-*")
	owner := []string{"--server", server, "--token", run("token", "create", "owner", "--role", "admin@bank*")}
	const roles = "admin@bank*, member, reader@bank-*."

	wantOutcome(t, admin, 0, "These roles would reach bank-trial: "+roles, "group", "fork", "bank", "bank-trial", "--dry-run")
	wantOutcome(t, admin, 0, "No role would reach closed", "group", "fork", "bank", "closed", "--dry-run")
	wantOutcome(t, owner, 1, "admin of the whole cluster", "group", "fork", "bank", "bank-trial", "--dry-run")
	wantOutcome(t, admin, 0, "These roles reach it: "+roles, "group", "fork", "bank", "bank-trial", "--with-history")
	if shown := wantOutcome(t, owner, 0, "It is open to 3 roles.", "group", "fork", "bank", "bank-other", "--with-history"); strings.Contains(shown, "reader@") {
		t.Errorf("an admin of some groups learns the names of roles: %s", shown)
	}
	if shown := wantOutcome(t, admin, 0, "", "group", "fork", "bank", "closed", "--with-history"); strings.Contains(shown, "role") {
		t.Errorf("no role covers this name: %s", shown)
	}
}
