// Package upgrade words the refusal of a feature that needs a later format.
package upgrade

import (
	"fmt"

	"lockstep/router/api"
)

// Refusal names the format and the steps to it. what ends with its verb, as in "files need".
func Refusal(what string, since uint32) string {
	return fmt.Sprintf("%s format %d: upgrade all nodes, then run: lockstep cluster format %[2]d", what, since)
}

// Check returns the Refusal as an *api.Problem if format is older than since.
func Check(what string, since, format uint32) error {
	if format >= since {
		return nil
	}
	return &api.Problem{Code: "invalid", Detail: Refusal(what, since)}
}
