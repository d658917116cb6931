package router

import (
	"context"
	stdjson "encoding/json"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
)

// Repairs completes transactions across groups whose parts a local group has lost in a recovery.
type Repairs interface {
	// Missing lists the oldest missing parts.
	Missing(ctx context.Context, group string) (MissingParts, error)
	// Repair applies or discards a missing part. It succeeds at most once for each.
	Repair(ctx context.Context, group string, who access.Who, order RepairOrder) (Repaired, error)
}

// MissingParts lists what a group lacks of committed transactions, oldest first.
type MissingParts struct {
	Missing []MissingPart `json:"missing"`
	// More counts those that are not listed.
	More int `json:"more,omitempty"`
	// Searching means that the group has yet to hear from some others.
	Searching bool `json:"searching,omitempty"`
}

// MissingPart is what a group lacks of one transaction.
type MissingPart struct {
	// Revision is that of the lost prepare.
	Revision    uint64               `json:"revision"`
	ID          string               `json:"id"`
	Caller      string               `json:"caller,omitempty"`
	Coordinator string               `json:"coordinator"`
	Since       time.Time            `json:"since"`
	Documents   []stdjson.RawMessage `json:"documents"`
}

// RepairOrder names a missing part by its revision.
type RepairOrder struct {
	Revision uint64 `json:"revision"`
	Discard  bool   `json:"discard,omitempty"`
}

// Repaired is the outcome of a repair.
type Repaired struct {
	ID       string               `json:"id"`
	Status   string               `json:"status"` // applied or discarded
	Revision uint64               `json:"revision"`
	Results  []stdjson.RawMessage `json:"results,omitempty"`
}

// repair lists the missing parts of a group, or repairs one.
func (s *Server) repair(rq *request) *Problem {
	if s.cfg.Repairs == nil {
		return &Problem{Code: "not_found", Detail: "this server has no transactions across groups"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.deadline)
	defer cancel()
	if methodOf(&rq.ctx.Request.Header) == get {
		list, err := s.cfg.Repairs.Missing(ctx, rq.group)
		if err != nil {
			return problemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, list)
	}
	var order RepairOrder
	if p := decodeStrict(rq.body.b, &order); p != nil {
		return p
	}
	if order.Revision == 0 {
		return invalidAt("/revision", "give the revision of a missing part, as GET lists it")
	}
	done, err := s.cfg.Repairs.Repair(ctx, rq.group, rq.caller.Who(), order)
	if err != nil {
		return problemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, done)
}
