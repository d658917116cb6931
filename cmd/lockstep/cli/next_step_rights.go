package cli

import (
	"context"
	"encoding/json"
	"regexp"
	"strings"

	"lockstep/router/callers"
	"lockstep/router/client"
)

// advisedRights says which built-in role the commands in advice need. The first match counts.
var advisedRights = []struct {
	command *regexp.Regexp
	right   callers.Right
	inGroup bool
}{
	{regexp.MustCompile(`lockstep (cluster format \d|token |role |audit)`), callers.Administer, false},
	{regexp.MustCompile(`lockstep (schema (apply|check|upgrade|restore|purge)|group (recover|delete))`), callers.Administer, true},
	{regexp.MustCompile(`lockstep (node (drain|undrain|remove|replace)|group create|debug bundle)`), callers.Operate, false},
	{regexp.MustCompile(`lockstep (hold |verify|partition (add|remove)|later (forget|retry)|schedule (resume|retry|run))`), callers.Operate, true},
	{regexp.MustCompile(`lockstep (status|top\b|schema (show|get)|(group|node|partition|task|policy) (list|get|settings))`), callers.View, true},
	// A custom role may be enough, but a caller can't read its rules.
	{regexp.MustCompile(`add --dry-run --trace`), callers.Work, true},
}

// fitToCaller returns a next step that doesn't send the caller to a command that would refuse it. If
// there is no step, the error's own text may have the command.
func fitToCaller(ctx context.Context, cl *client.Client, group, text, step string) string {
	advice := step
	if step == "" {
		advice = text
	}
	if strings.Contains(strings.ToLower(advice), "an admin") { // it says whom to ask
		return step
	}
	for _, need := range advisedRights {
		at := need.command.FindStringIndex(advice)
		if at == nil {
			continue
		}
		if !need.inGroup {
			group = ""
		}
		ask := "ask somebody with the role " + need.right.String()
		switch {
		case !lacksRight(ctx, cl, need.right, group):
			return step
		case step == "":
			return "Your roles don't allow that command: " + ask
		}
		return step[:at[0]] + ask
	}
	return step
}

// lacksRight reports whether the cluster says that the caller lacks a right.
func lacksRight(ctx context.Context, cl *client.Client, right callers.Right, group string) bool {
	var auth struct {
		Enabled bool
		Caller  *struct{ Roles []string }
	}
	doc, err := cl.Authentication(ctx)
	if err != nil || json.Unmarshal(doc, &auth) != nil || !auth.Enabled || auth.Caller == nil {
		return false
	}
	var token callers.Token
	for _, role := range auth.Caller.Roles {
		if g, err := callers.ParseGrant(role); err == nil {
			token.Grants = append(token.Grants, g)
		}
	}
	return !token.May(right, group)
}
