package mover

import (
	"encoding/json"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestTheStatusHasTheMostUrgentMovesOfTheLatestLeader(t *testing.T) {
	blocked := slices.Repeat([]api.Move{{Group: "blocked", Status: api.MoveBlocked}}, 2*api.MaxMovesInStatus)
	all := slices.Concat([]api.Move{{Group: "waiting", Status: api.MoveWaiting}}, blocked, []api.Move{{Group: "running", Status: api.MoveRunning}})
	c := subject.Cluster{Catalog: &catalog.Catalog{}, Status: &api.ClusterStatus{}}
	for _, r := range []report{{Shard: 1, Term: 9, Moves: all[:1]}, {Shard: 7, Term: 3}, {Shard: 7, Term: 4, Moves: mostUrgent(all)}, {}} {
		text, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		c.Reports = append(c.Reports, monitor.NodeReport{Subjects: map[string]json.RawMessage{name: text}})
	}
	warnings := troubles(c)
	shown := c.Status.Moves
	if len(warnings) != maxTroubles || len(shown) != api.MaxMovesInStatus || shown[0].Group != "running" || shown[api.MaxMovesInStatus-1].Group != "blocked" {
		t.Errorf("the status has %d warnings, and the moves %+v", len(warnings), shown)
	}
}
