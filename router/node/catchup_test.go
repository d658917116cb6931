package node_test

import (
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// A copy executes a long history hardly faster than a busy group extends it.
func TestSlowANewCopyGetsTheStateAndSaysHowFarItIs(t *testing.T) {
	t.Parallel()
	var h halting
	var log logBuffer
	nodes := cluster(t, 2, 1, func(cfg *node.Config) {
		node.Halt(cfg, h.of(cfg.Name))
		cfg.Log = log.logger()
	})
	n1, n2 := nodes[0], nodes[1]
	n1.ask("POST", transactions+"?timeout=300", "application/x-ndjson", []byte(strings.Repeat(emptyTransaction+"\n", 10_001)))
	awaits(t, "the primary would send its state", func() bool { return n1.SendsState("bank") })

	h.at("serve bank")
	n1.must("POST", bankCopies+"?wait=false", `{"node": "n2"}`)
	n1.untilStatus("the status shows what has arrived", func(s *api.ClusterStatus) bool {
		copies := s.Groups[0].Partitions
		return len(copies) == 2 && copies[1].Progress != nil && copies[1].Progress.ReceivedBytes > 0
	})
	awaits(t, "the copy logs its progress", func() bool { return strings.Contains(log.String(), "a copy is catching up") })
	h.at("")
	n1.untilKinds("bank", "n1 n2")

	if first, err := n2.FirstEntry("bank"); err != nil || first == 1 {
		t.Errorf("the new copy has executed the log from entry %d: %v", first, err)
	}
	if first, err := n1.FirstEntry("bank"); err != nil || first != 1 {
		t.Errorf("a recording from the start needs the whole log, but it begins with entry %d: %v", first, err)
	}
}
