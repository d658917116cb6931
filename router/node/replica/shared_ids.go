package replica

import (
	"regexp"

	"lockstep/engine"
	"lockstep/router/node/internal/upgrade"
)

// forUsers matches the JSON of a role that is meant for users.
var forUsers = regexp.MustCompile(`"users":true|\bcaller\.(user|claims)\b`)

// SharedIDWarnings warns if a role is for users, and the cluster's format has users but doesn't keep their ids apart.
func SharedIDWarnings(role string, format uint32) []string {
	if format != engine.FormatUpkeep || !forUsers.MatchString(role) {
		return nil
	}
	return []string{upgrade.Refusal("a user that repeats an id with other claims gets the first outcome, users share the ids of messages, "+
		"and procedures can replace another user's delayed call; keeping these apart needs", engine.FormatTenants)}
}
