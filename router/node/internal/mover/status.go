package mover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
)

const (
	// maxTroubles keeps the loss of one node from filling the status with a warning for each group.
	maxTroubles = 5
)

// report is what a node tells the others.
type report struct {
	// Misses has the names of the nodes that it doesn't hear.
	Misses []string `json:"misses,omitempty"`
	// Only the catalog's leader sets these. A former one may not have noticed yet, so the latest one counts.
	Shard uint64     `json:"shard,omitempty"`
	Term  uint64     `json:"term,omitempty"`
	Moves []api.Move `json:"moves,omitempty"`
}

func (s *Service) addToReport(r *monitor.NodeReport) {
	l := s.currentLead()
	own := report{Shard: l.shard, Term: l.term, Moves: mostUrgent(l.moves)}
	for _, row := range s.Catalog.Current().Nodes {
		if row.ID != s.Self.ID && !s.Monitor.Reachable(row.ID) {
			own.Misses = append(own.Misses, row.Name)
		}
	}
	r.Subjects[name], _ = json.Marshal(own) // its types can't fail
}

func reportOf(r *monitor.NodeReport) (own report) {
	_ = json.Unmarshal(r.Subjects[name], &own) // a node without one misses nobody, so it causes no move
	return own
}

// mostUrgent returns the first moves: those that run, then those that need an operator, then the others.
func mostUrgent(moves []api.Move) []api.Move {
	order := []string{api.MoveRunning, api.MoveBlocked, api.MoveNext, api.MoveWaiting}
	moves = slices.Clone(moves)
	slices.SortStableFunc(moves, func(a, b api.Move) int {
		return cmp.Compare(slices.Index(order, a.Status), slices.Index(order, b.Status))
	})
	return moves[:min(len(moves), api.MaxMovesInStatus)]
}

// troubles adds the leader's moves to the status, and returns what an operator must know of them.
func troubles(c subject.Cluster) (all []api.Trouble) {
	var leader report
	for i := range c.Reports {
		r := reportOf(&c.Reports[i])
		if cmp.Or(cmp.Compare(r.Shard, leader.Shard), cmp.Compare(r.Term, leader.Term)) > 0 {
			leader = r
		}
	}
	c.Status.Moves, c.Status.MovesPaused = leader.Moves, c.Catalog.Moves.Paused
	for i := range leader.Moves {
		m := &leader.Moves[i]
		m.Progress = progressIn(c.Status, m)
		if m.Status == api.MoveBlocked && len(all) < maxTroubles {
			all = append(all, blockedTrouble(m))
		}
	}
	if c.Catalog.Moves.Paused {
		all = append(all, api.Trouble{
			Severity: api.Notice, What: "automatic moves are paused", Affects: "lost copies are not replaced, and nodes are not balanced",
			Do: "lockstep partition moves --resume",
		})
	}
	return all
}

func progressIn(status *api.ClusterStatus, m *api.Move) *api.Progress {
	for i := range status.Groups {
		if status.Groups[i].Name != m.Group {
			continue
		}
		for _, p := range status.Groups[i].Partitions {
			if p.Node == m.To {
				return p.Progress
			}
		}
	}
	return nil
}

func blockedTrouble(m *api.Move) api.Trouble {
	t := api.Trouble{
		Severity: api.Warning, Group: m.Group, Do: m.Do,
		What:    fmt.Sprintf("the copy of %s on %s can't move: %s", m.Group, m.From, m.Detail),
		Affects: "the group stays without that copy",
	}
	if m.Cause != api.CauseHeal {
		t.Affects = "it stays where it is, although " + m.Reason
	}
	return t
}
