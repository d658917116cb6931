package node_test

import (
	"slices"
	"testing"

	"lockstep/txlog/testkit/wait"
)

func TestFollowersNameThePrimarysAddress(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	wait.Until(t, "two nodes name the third", func() ([]string, bool) {
		var named []string
		primary := ""
		for _, n := range nodes {
			_, header, _ := n.ask("POST", n.bankPath()+"/transactions", "application/json", []byte(`{"steps": [{"require": {"expr": "true", "code": "never"}}]}`))
			if address := header.Get("Lockstep-Primary"); address != "" {
				named = append(named, address)
			} else {
				primary = n.cfg.HTTP
			}
		}
		return named, slices.Equal(named, []string{primary, primary})
	})
}
