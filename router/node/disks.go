package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/measure"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

const disksSubject = "disks"

// diskSubject keeps the node alive on a full disk. Package measure describes the stages.
func (n *Node) diskSubject() subject.Subject {
	return subject.Subject{
		Name:         disksSubject,
		Run:          n.guardDisk,
		DespitePause: "A disk can fill during a restore too, and this changes no data.",
		Report: func(r *monitor.NodeReport) {
			var refused []string
			for _, c := range n.replicas.All() {
				if c.LacksRoom() {
					refused = append(refused, c.Group)
				}
			}
			slices.Sort(refused)
			if refused != nil {
				r.Subjects[disksSubject], _ = json.Marshal(refused) // strings can't fail
			}
		},
		Troubles: diskTroubles,
	}
}

func (n *Node) guardDisk() {
	const sizeEvery = 2 // rounds; the size takes a moment for each replica
	meter, log := n.self.Meter, n.self.Log
	meter.LetWritesWait(n.self.Ctx, log)
	var dataBytes int64
	var wasFull, failing bool
	for round := 0; n.self.Ctx.Err() == nil; round++ {
		if round%sizeEvery == 0 {
			dataBytes = n.replicas.DataBytes()
		}
		err := meter.KeepSpare(dataBytes)
		if err != nil && !failing {
			log.Error("the node may not start again if its disk fills", "error", err)
		}
		full := meter.Full()
		switch {
		case full && !wasFull:
			log.Warn("the disk is full, so this node's copies fall behind; remove a copy, or make room")
		case wasFull && !full:
			log.Info("the disk has room again")
		}
		wasFull, failing = full, err != nil
		if full {
			n.leadNoWrites()
		}
		process.Sleep(n.self.Ctx, measure.Every)
	}
}

// leadNoWrites hands over the groups that still take writes, because a primary can't drop entries.
func (n *Node) leadNoWrites() {
	for _, c := range n.replicas.All() {
		if c.Group == catalog.SystemGroup || !c.Log.IsLeader() || c.WaitsForDisks() {
			continue
		}
		ctx, cancel := context.WithTimeout(n.self.Ctx, timing.AssignWait)
		if err := n.leadership.HandOverGroup(ctx, c); err != nil {
			n.self.Log.Debug("a node with a full disk still leads a group", "group", c.Group, "reason", err)
		}
		cancel()
	}
}

func diskTroubles(c subject.Cluster) (troubles []api.Trouble) {
	for _, r := range c.Reports {
		var refused []string
		_ = json.Unmarshal(r.Subjects[disksSubject], &refused) // most nodes report nothing
		for _, group := range refused {
			troubles = append(troubles, api.Trouble{
				Severity: api.Warning, Node: r.Name, Group: group, What: fmt.Sprintf("the disk of %s has no room for its copy of %s", r.Name, group),
				Affects: "the copy can't catch up, because receiving one needs twice its size",
				Do:      fmt.Sprintf("make room, or run: lockstep partition move %s --from %s --to NODE", group, r.Name),
			})
		}
		if r.DiskFull {
			troubles = append(troubles, api.Trouble{
				Severity: api.Warning, Node: r.Name, What: fmt.Sprintf("the copies on %s take no more data, because its disk is full", r.Name),
				Affects: "they fall behind, so their groups tolerate one failure less",
				Do:      "make room, or move or remove a copy; the node has kept space aside for that",
			})
		}
	}
	return troubles
}
