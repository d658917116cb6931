package router

import (
	"context"
	"strings"
	"time"

	"lockstep/router/api"
)

// Histories gives access to the groups' status history. Refusals are a *Problem.
type Histories interface {
	// History returns a group's recorded status and assignments as JSON lines (package
	// policy/history). A zero since selects everything. The records of missing nodes, which didn't
	// answer, are omitted.
	History(ctx context.Context, group string, since time.Time) (lines []byte, missing []string, err error)
}

// headerMissing names the nodes whose part of an answer is left out.
const headerMissing = "Lockstep-Missing"

func (s *Server) history(rq *Request) *api.Problem {
	if s.cfg.Policies == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node records no history"}
	}
	since, p := sinceOf(rq, time.Now())
	if p != nil {
		return p
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace)))
	defer cancel()
	go s.cancelOnStop(ctx, cancel)
	lines, missing, err := s.cfg.Policies.History(ctx, rq.Group, since)
	if err != nil {
		return ProblemOf(err)
	}
	if len(missing) > 0 {
		rq.HTTP.Response.Header.Set(headerMissing, strings.Join(missing, ","))
	}
	rq.HTTP.SetContentTypeBytes(typeLines)
	rq.HTTP.SetBody(lines)
	return nil
}

// sinceOf parses ?since=, which is a time or an age.
func sinceOf(rq *Request, now time.Time) (time.Time, *api.Problem) {
	text := string(rq.HTTP.QueryArgs().Peek("since"))
	if text == "" {
		return time.Time{}, nil
	}
	if back, err := time.ParseDuration(text); err == nil && back >= 0 {
		return now.Add(-back), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || at.Year() < 1970 {
		return time.Time{}, &api.Problem{Code: "malformed", Detail: "since: write a time, such as 2026-01-01T10:00:00Z, or an age, such as 1h30m"}
	}
	return at, nil
}
