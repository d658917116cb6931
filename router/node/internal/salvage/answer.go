package salvage

import (
	"context"
	"encoding/json"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// Op is the question that Salvager.Answer answers.
const Op = "salvage"

// lookWait leaves time to answer before the asking node gives up.
const lookWait = timing.AskWait / 2

// question asks a node about its own set-aside data. Nodes of earlier versions send and read it too.
type question struct {
	api.SalvageSpec
	// Era and Breaks say which failovers and recoveries the answer must cover.
	Era    uint64 `json:"era"`
	Breaks uint64 `json:"breaks,omitempty"`
	// Shard and Replica name the copy to read or discard. Without a shard, the node lists all copies.
	Shard   uint64 `json:"shard,omitempty"`
	Replica uint64 `json:"replica,omitempty"`
	Discard bool   `json:"discard,omitempty"`
}

type answer struct {
	Copies []foundCopy `json:"copies,omitempty"`
	Page   api.Salvage `json:"page,omitzero"`
}

// foundCopy is an entry of the operator's list, with what a question needs to name it.
type foundCopy struct {
	api.SetAside
	At      txlog.NodeID `json:"at"`
	Shard   uint64       `json:"shard"`
	Replica uint64       `json:"replica"`
	// Term is that of the copy's last entry, or 0 if it is unknown.
	Term uint64 `json:"term,omitempty"`
	// removed means that At was removed, and can't be asked. No node sends such an entry.
	removed bool
}

// Answer answers another node's question about this node's set-aside data.
func (s *Salvager) Answer(ctx context.Context, asked remote.Question) (any, error) {
	var q question
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	s.Catalog.WaitRevision(ctx, asked.Catalog)
	return s.answer(ctx, q)
}

func (s *Salvager) answer(ctx context.Context, q question) (answer, error) {
	if err := s.awaitLook(ctx, q); err != nil {
		return answer{}, err
	}
	switch {
	case q.Shard == 0:
		return answer{Copies: s.list()}, nil
	case q.Discard:
		return answer{}, s.discardHere(ctx, q)
	default:
		page, err := s.salvageHere(ctx, q)
		return answer{Page: page}, err
	}
}

// awaitLook gives Run a moment to cover a question. Each restore or fork counts as a recovery, so right after
// one no node could answer, and their data would seem to be gone.
func (s *Salvager) awaitLook(ctx context.Context, q question) error {
	ctx, cancel := context.WithTimeout(ctx, lookWait)
	defer cancel()
	_, err := process.Await(ctx, s.Self, func() (struct{}, bool) {
		return struct{}{}, s.hasLookedAt(q.Era, q.Breaks)
	})
	if err != nil {
		return problem("starting", "node %s is still looking at its former data: try again", s.Self.Config.Name)
	}
	return nil
}

func (s *Salvager) hasLookedAt(era, breaks uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.era >= era && s.breaks >= breaks
}

// find returns the copy that a question names, or nil.
func (s *Salvager) find(q question) *heldCopy {
	for _, latest := range s.holds() {
		for _, h := range latest.all {
			idMatches := q.ID == "" || q.ID == h.ID() // earlier versions send no id
			if h.Shard == q.Shard && h.Replica == q.Replica && idMatches {
				return h
			}
		}
	}
	return nil
}

func (s *Salvager) discardHere(ctx context.Context, q question) error {
	h := s.find(q)
	if h == nil {
		return nil // it went with another copy of its shard, or the request is a repeated one
	}
	if slices.ContainsFunc(h.all, (*heldCopy).awaitsComparison) {
		return s.stillComparing()
	}
	if err := s.awaitSearch(ctx, h); err != nil {
		return err
	}
	return s.drop(ctx, h, q.Through)
}

func (s *Salvager) salvageHere(ctx context.Context, q question) (api.Salvage, error) {
	h := s.find(q)
	if h == nil {
		return api.Salvage{}, problem("not_found", "the set-aside data of group %s was just deleted", q.Group)
	}
	if broken := h.found.Load().broken; broken != "" {
		return api.Salvage{}, problem("invalid", "node %s can't read its set-aside data of group %s in %s, and keeps trying: %s",
			s.Self.Config.Name, q.Group, h.Dir, broken)
	}
	s.lowerKept(ctx, h)
	if q.As != "" {
		if err := s.checkFork(h); err != nil {
			return api.Salvage{}, err
		}
		if err := s.awaitFork(ctx, h, q.SalvageSpec); err != nil {
			return api.Salvage{}, err
		}
	}
	return s.readPage(ctx, h, q.SalvageSpec)
}

// list describes each copy that may have more than the cluster, or the latest of a shard that has none.
func (s *Salvager) list() (found []foundCopy) {
	for _, latest := range s.holds() {
		copies := latest.needed()
		if len(copies) == 0 {
			copies = []*heldCopy{latest}
		}
		for _, h := range copies {
			found = append(found, foundCopy{SetAside: s.describe(h), At: s.Self.ID, Shard: h.Shard, Replica: h.Replica, Term: h.found.Load().term})
		}
	}
	return found
}

func (s *Salvager) describe(h *heldCopy) api.SetAside {
	cat := s.Catalog.Current()
	found := h.found.Load()
	atLeast, known := h.kept(cat)
	atMost, recorded := cat.KeptAtMost[h.Shard]
	isExact := recorded && atMost == atLeast && !h.Single
	return api.SetAside{
		Group:      h.Group,
		Node:       s.Self.Config.Name,
		ID:         h.ID(),
		Cause:      h.cause(),
		Failover:   h.Era,
		Kept:       atLeast,
		AtLeast:    known && !isExact,
		Unknown:    !known,
		Last:       found.last,
		Error:      found.broken,
		Incomplete: found.incomplete,
	}
}

func (h *heldCopy) cause() string {
	switch {
	case h.Differed:
		return api.ByDivergence
	case h.Era > 0:
		return api.ByFailover
	default:
		return api.ByRecovery
	}
}
