package router

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/docs"
)

// A problem's type is a URL that resolves (RFC 9457, section 3.1.1).
func TestEveryProblemHasItsSection(t *testing.T) {
	codes := append(api.Codes(), (&api.Problem{Aborted: true}).Type())
	routes := allRoutes(t)
	for _, code := range codes {
		if _, ok := docs.Section(code); !ok {
			t.Errorf("the handbook has no section for the problem %s", code)
		}
		if to := routes.find("/problems/" + code); to.route.Name != "handbook" || to.args[0] != code {
			t.Errorf("/problems/%s leads to %v", code, to)
		}
	}
}
