package router

import (
	"fmt"
	"slices"
	"strings"
)

// Silence returns advice for unresponsive nodes while a majority is missing. They may only be
// stopped, or have new addresses or expired certificates. lost is the command that gives up their
// data.
func Silence(nodes []string, lost string) string {
	return fmt.Sprintf("check whether %s are running, and start those that aren't; if they are, their addresses "+
		"may have changed: restart one node with --join and the raft addresses of the others; "+
		"with TLS, look for expired or rejected certificates in their logs; only if their data is lost for good: %s", strings.Join(nodes, ", "), lost)
}

// unresponsiveAdvice returns advice for one unresponsive node while the others have a majority.
func unresponsiveAdvice(name string, s *ClusterStatus) string {
	hasReplicas := slices.ContainsFunc(s.Groups, func(g GroupStatus) bool {
		return slices.ContainsFunc(g.Partitions, func(p PartitionStatus) bool { return p.Node == name })
	})
	lost := "only if its data is lost for good: lockstep node replace " + name + " --with NODE"
	if !hasReplicas {
		lost = "only if it won't come back: lockstep node remove " + name
	}
	advice := "start it if it isn't running, and it catches up by itself; if it is running, its address may have changed: restart it with --join and another node's raft address; "
	if slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.Certificate != nil }) {
		advice += "look for an expired or rejected certificate in its log; "
	}
	return advice + lost
}

// deadVotes returns the nodes whose replicas seem gone for good, if the group would tolerate more
// failures without their votes. That happens after scaling down, or after adding a replica next to
// a dead one.
func deadVotes(g *GroupStatus) (away []string) {
	voters, live := 0, 0
	for _, p := range g.Partitions {
		if !p.Votes {
			continue
		}
		voters++
		switch {
		case p.Status != "unavailable":
			live++
		case p.Kind != kindWitness: // witnesses are replaced automatically
			away = append(away, p.Node)
		}
	}
	if 2*live <= voters || live/2 == voters/2 {
		return nil
	}
	return away
}
