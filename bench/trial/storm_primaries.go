package trial

import (
	"context"
	"fmt"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/api"
	"lockstep/router/client"
)

// spreadAfterSeconds is the length above which a storm can afford the half minute for which spreading waits.
const spreadAfterSeconds = 120

// checkSpread waits until the primaries that the faults have gathered are spread again.
func (s *storm) checkSpread(ctx context.Context) check.Results {
	if s.result.Seconds <= spreadAfterSeconds {
		return nil
	}
	var leads map[string]int
	err := harness.Await(ctx, cluster.Patience, "the primaries are spread", func(ctx context.Context) error {
		await.Sleep(ctx, featurePause) // each look asks all nodes
		status, err := s.cluster.Client().Status(ctx)
		if err == nil {
			leads, err = evenLeads(status.Groups)
		}
		return err
	})
	var f check.Finding
	if err != nil {
		f.Add("%v", err)
	}
	return check.Results{f.Result("primaries_spread", "the nodes lead %v", leads)}
}

// evenLeads counts each node's primaries. It fails if one handover would make them more even.
func evenLeads(groups []client.GroupStatus) (map[string]int, error) {
	leads := map[string]int{}
	for _, g := range groups {
		leads[g.Primary]++
	}
	for _, g := range groups {
		if g.Primary == "" {
			return leads, fmt.Errorf("%s has no primary", g.Name)
		}
		for _, p := range g.Partitions {
			couldLead := g.Pinned == "" && p.Votes && p.Kind == api.KindData
			if couldLead && leads[g.Primary]-leads[p.Node] > 1 {
				return leads, fmt.Errorf("%s leads %s, although %s could", g.Primary, g.Name, p.Node)
			}
		}
	}
	return leads, nil
}
