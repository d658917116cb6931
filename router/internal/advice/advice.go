// Package advice has remedies that several layers give, such as the router and the catalog. The router must not
// import the catalog, which would link it with the log.
package advice

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Silence returns advice for unresponsive nodes while a majority is missing. They may only be
// stopped, or have new addresses or expired certificates. lost is the command that gives up their
// data.
func Silence(nodes []string, lost string) string {
	if len(nodes) == 0 {
		return "no node is away, so see what lockstep status says about each copy; if they stay as they are: " + lost
	}
	mayReturn := MayReturn(nodes)
	if len(mayReturn) == 0 {
		return "the nodes that are away were replaced; unless you still have their data: " + lost
	}
	return fmt.Sprintf("check whether %s are running, and start those that aren't; if they are, their addresses "+
		"may have changed: restart one node with --join and the raft addresses of the others; "+
		"with TLS, look for expired or rejected certificates in their logs; only if their data is lost for good: %s", strings.Join(mayReturn, ", "), lost)
}

// ReadFolder is the command that reads the copies in the folder of a node that can't return.
const ReadFolder = "lockstep group salvage --data FOLDER"

var replacedName = regexp.MustCompile(`-lost-[0-9a-f]{8}$`)

// ReplacedName returns the new name for a node that has lost its data, and whose replacement takes its name. id is hexadecimal.
func ReplacedName(name, id string) string { return fmt.Sprintf("%.40s-lost-%.8s", name, id) }

// IsReplaced reports whether a node has a ReplacedName. Its data is lost, or too old to start from.
func IsReplaced(name string) bool { return replacedName.MatchString(name) }

// MayReturn returns the nodes that are not replaced.
func MayReturn(nodes []string) []string { return slices.DeleteFunc(slices.Clone(nodes), IsReplaced) }
