package cluster

import (
	"fmt"

	"lockstep/bench/check"
)

// CheckKeptOff checks that no file of a forbidden node has a secret. The search must find it on another node, or it proves nothing.
func (c *Cluster) CheckKeptOff(forbidden *Node, secret string) (check.Result, error) {
	var f check.Finding
	keeper := ""
	for _, n := range c.Nodes() {
		if n != forbidden && keeper != "" {
			continue
		}
		found, err := c.search(n, []string{secret})
		switch files := found[secret]; {
		case err != nil:
			return check.Result{}, fmt.Errorf("searching the folder of %s: %w", n.Name, err)
		case len(files) > 0 && n == forbidden:
			f.Add("%s has the value %s in %v", n.Name, secret, files)
		case len(files) > 0:
			keeper = n.Name
		}
	}
	if keeper == "" {
		f.Add("the search doesn't find the value %s on an allowed node", secret)
	}
	return f.Result("residents_stay", "a value that %s has is in no file of %s", keeper, forbidden.Name), nil
}
