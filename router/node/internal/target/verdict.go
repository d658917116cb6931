package target

import (
	"fmt"
	"hash/fnv"
	"time"

	"lockstep/policy"
)

// Verdict identifies what the policies say about a group's copy on a node. It changes if the node becomes forbidden or
// allowed, or if a require for the group changes. The catalog stores it, so its formula must stay.
func Verdict(policies *policy.Set, g policy.Group, n policy.Node, now time.Time) int64 {
	h := fnv.New32a()
	fmt.Fprintln(h, policies.Forbids(g, n, now) != nil)
	for _, p := range policies.Guarding(g) {
		for _, condition := range p.Require {
			fmt.Fprintln(h, condition)
		}
	}
	return int64(h.Sum32())
}
