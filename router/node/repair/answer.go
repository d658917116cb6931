package repair

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
)

const (
	// skipped is the number of revisions that a recovery skips. The lost ones are among them.
	skipped = 1_000_000
	// driverLag is how many revisions a driver's replica may have been behind when it began an attempt.
	driverLag = 100_000
	// pageBytes ends a page of manifests or of missing parts.
	pageBytes = 4 << 20
)

// The questions that Answer takes.
const (
	OpManifests  = "manifests"
	OpUnfinished = "unfinished"
	OpOutvoted   = "outvoted parts"
	OpExecutions = "executions"
)

// Answer answers another node's question.
func (rp *Repairer) Answer(ctx context.Context, q remote.Question) (any, error) {
	switch q.Op {
	case OpUnfinished:
		return rp.unfinished(ctx, q.Group, q.Document)
	case OpOutvoted:
		return rp.answerOutvoted(ctx, q)
	case OpExecutions:
		return rp.answerExecutions(ctx, q)
	}
	var in inquiry
	if err := json.Unmarshal([]byte(q.Document), &in); err != nil {
		return nil, err
	}
	return rp.manifests(ctx, q.Group, in)
}

// inquiry asks for the commits that a recovered group may have lost.
type inquiry struct {
	Group       coordinator.Group `json:"group"`
	Incarnation uint64            `json:"incarnation"`
	// Kept has, for each recovery, a revision up to which nothing was lost.
	Kept []uint64 `json:"kept"`
	// Until has the last lost revision for those of Kept after which more than skipped may be lost.
	Until map[uint64]uint64 `json:"until,omitempty"`
	// Revision is one that the group has reached since. Released nodes leave it out.
	Revision uint64 `json:"revision,omitempty"`
	// Fenced means that an earlier question has raised the fence and stored the ban.
	Fenced bool `json:"fenced,omitempty"`
	// Shard is that of the asked group in the asking node's catalog, or 0.
	Shard uint64 `json:"shard,omitempty"`
	// After is the Next of the previous page.
	After string `json:"after,omitempty"`
	// Outvoted means that the group has lost the revisions without a recovery, and has used them again.
	Outvoted bool `json:"outvoted,omitempty"`
	// These are as in the type Outvoted. Only the asking node needs them.
	attempts map[string]bool
	// heard has the attempts whose manifests have come, if Outvoted is set.
	heard *sync.Map
	// allAnswer means that every group has answered before. Until then, no search waits for a third group.
	allAnswer bool
}

// page is a part of the answer to an inquiry.
type page struct {
	// Shard is that of the answering copy. Released nodes leave it out.
	Shard     uint64   `json:"shard,omitempty"`
	Manifests [][]byte `json:"manifests"`
	Next      string   `json:"next,omitempty"`
	// Undecided has the attempts that may yet commit with a lost part or a lost record.
	Undecided []string `json:"undecided,omitempty"`
	// Doubted has the ids of those among them that the asking group has coordinated.
	Doubted []entry.ID `json:"doubted,omitempty"`
	// Unfenced says why the group couldn't raise its fence or store the ban. It must then be asked again.
	Unfenced string `json:"unfenced,omitempty"`
}

func (in *inquiry) mayLackPart(p coordinator.Part) bool {
	return p.Group == in.Group && slices.ContainsFunc(in.Kept, func(kept uint64) bool {
		return kept < p.PreparedAt && p.PreparedAt <= in.lastLostAfter(kept)
	})
}

func (in *inquiry) lastLostAfter(kept uint64) uint64 { return max(kept+skipped, in.Until[kept]) }

func (in *inquiry) mayLackRecord(r *coordinator.Record) bool {
	isBeforeTheLoss := r.Incarnation < in.Incarnation || in.Outvoted
	endedLate := slices.ContainsFunc(in.Kept, func(kept uint64) bool { return kept < r.Revision+driverLag })
	return r.Coordinator == in.Group && isBeforeTheLoss && endedLate
}

// mayLackParts reports whether the asking group must look for its parts of a commit.
func (in *inquiry) mayLackParts(r *coordinator.Record) bool {
	if in.Outvoted && !in.attempts[r.Attempt] {
		return false
	}
	return slices.ContainsFunc(r.Parts, in.mayLackPart)
}

func (in *inquiry) concerns(r *coordinator.Record) bool {
	return r.Status == coordinator.Committed && (in.mayLackRecord(r) || slices.ContainsFunc(r.Parts, in.mayLackPart))
}

// askManifests refuses the answer of a group's former majority. The group has lost those commits itself,
// and its own search may have ended. So nobody would list its parts.
func (rp *Repairer) askManifests(ctx context.Context, group string, in inquiry) (page, error) {
	in.Shard = rp.shardOf(group)
	p, err := rp.askAnyCopy(ctx, group, in)
	if err != nil || p.Shard == 0 {
		return p, err
	}
	if p.Shard != rp.shardOf(group) { // the group may have been recovered while the question was on its way
		return page{}, errFormerCopy
	}
	return p, nil
}

var errFormerCopy = errors.New("the answering copy is not the one in this node's catalog")

func (rp *Repairer) shardOf(group string) uint64 {
	g, _ := rp.Catalog.Current().Group(group)
	return g.Shard
}

func (rp *Repairer) askAnyCopy(ctx context.Context, group string, in inquiry) (p page, err error) {
	if rp.Replicas.Serving(group) != nil {
		return rp.manifests(ctx, group, in)
	}
	doc, err := json.Marshal(in)
	if err == nil {
		err = rp.Remote.AskGroup(ctx, group, remote.Question{Op: OpManifests, Group: group, Document: string(doc)}, &p)
	}
	return p, err
}

func (rp *Repairer) manifests(ctx context.Context, group string, in inquiry) (p page, err error) {
	c, err := rp.localShard(group, in.Shard)
	if err != nil {
		return p, err
	}
	p.Shard = c.Shard
	// A new incarnation stops the recovered group's own attempts. Those of an outvoted copy's time have ended long ago.
	needsFence := group != in.Group.Name && !in.Outvoted
	if in.After == "" && needsFence && !in.Fenced {
		if err := fenceAndBan(ctx, c, &in); err != nil { // a group that takes no writes still knows its commits
			p.Unfenced = err.Error()
		}
	}
	v, err := freshView(ctx, c)
	if err != nil {
		return p, err
	}
	defer v.Close()
	if in.After == "" {
		err = p.addOpenRecords(&in, v)
		if needsFence { // what the former incarnations have begun may still be decided
			err = errors.Join(err, p.addPreparedParts(&in, v))
		}
		if err != nil {
			return p, err
		}
	}
	err = p.fill(ctx, in, v.Receipts)
	return p, err
}

// addOpenRecords adds what the answering group coordinates.
func (p *page) addOpenRecords(in *inquiry, v *partition.View) error {
	open, err := v.Coordinated()
	for _, r := range open {
		switch {
		case in.concerns(r):
			p.Manifests = append(p.Manifests, r.Encode())
		case in.mayYetConcern(r):
			p.Undecided = append(p.Undecided, r.Attempt)
		}
	}
	return err
}

// mayYetConcern reports whether another group's open attempt may commit with a lost part.
func (in *inquiry) mayYetConcern(r *coordinator.Record) bool {
	switch r.Status {
	case coordinator.Preparing:
		return r.FirstPart(in.Group) >= 0
	case coordinator.Prepared: // its commit checks the parts, but perhaps with the former majority
		return !in.Outvoted && slices.ContainsFunc(r.Parts, in.mayLackPart)
	}
	return false
}

// addPreparedParts adds the attempts that wait in the answering group for a former incarnation of the asking one.
func (p *page) addPreparedParts(in *inquiry, v *partition.View) error {
	prepared, err := v.Prepared()
	if err != nil {
		return err
	}
	for _, part := range prepared {
		r, err := coordinator.Decode(part.Note)
		if err != nil {
			return err
		}
		if in.mayLackRecord(r) {
			p.Undecided = append(p.Undecided, r.Attempt)
			p.Doubted = append(p.Doubted, r.ID)
		}
	}
	return nil
}

// fenceAndBan stops attempts that could commit with a lost part after the search, when the group that has lost it
// would never ask. The fence stops those that have no record yet. The ban stops later ones with the former majority.
func fenceAndBan(ctx context.Context, c *replica.Replica, in *inquiry) error {
	if err := c.CatchUp(ctx); err != nil {
		return err
	}
	at := c.State.Position()
	if at.Format < coordinator.ConcludeFormat || c.State.Compiled() == nil {
		return nil
	}
	if at.Format >= coordinator.BanFormat {
		if _, err := c.Operate(ctx, in.ban().Operation()); err != nil {
			return err
		}
	}
	_, err := c.Operate(ctx, coordinator.Fence(at.Revision, at.Incarnation))
	return err
}

// fill adds manifests from a group's receipts until the page is full.
func (p *page) fill(ctx context.Context, in inquiry, receipts func(func(participant.Receipt) bool) error) (err error) {
	skipping, size := in.After != "", 0
	scanErr := receipts(func(receipt participant.Receipt) bool {
		if skipping || len(receipt.Manifest) == 0 {
			skipping = skipping && receipt.Attempt != in.After
			return true
		}
		var r *coordinator.Record
		if r, err = coordinator.Decode(receipt.Manifest); err == nil && in.concerns(r) {
			p.Manifests = append(p.Manifests, receipt.Manifest)
			if size += len(receipt.Manifest); size >= pageBytes {
				p.Next = receipt.Attempt
			}
		}
		return err == nil && p.Next == "" && ctx.Err() == nil
	})
	if skipping {
		err = errors.New("receipts have expired during the search")
	}
	return errors.Join(err, scanErr, ctx.Err())
}
