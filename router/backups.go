package router

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Backups gives access to the nodes' backups. Refusals are a *Problem.
type Backups interface {
	// Backups lists a group's backups on all nodes. An empty name selects all groups.
	Backups(ctx context.Context, group string) (api.BackupList, error)
	// CheckBackup reads a whole backup on a node that has it.
	CheckBackup(ctx context.Context, name string) (api.BackupCheck, error)
}

// backups lists backups or verifies one.
func (s *Server) backups(rq *Request) *api.Problem {
	if s.cfg.Backups == nil {
		return &api.Problem{Code: "not_implemented", Detail: "this node does not serve backups"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace)))
	defer cancel()
	go s.cancelOnStop(ctx, cancel)
	var answer any
	var err error
	if rq.route == routeBackups {
		answer, err = s.cfg.Backups.Backups(ctx, string(rq.HTTP.QueryArgs().Peek("group")))
	} else {
		answer, err = s.cfg.Backups.CheckBackup(ctx, rq.Arg)
	}
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, answer)
}

func locateBackups(rest string) target {
	if rest == "" {
		return target{route: routeBackups}
	}
	if segments, n, ok := split([]byte(rest)[1:]); ok && rest[0] == '/' && n == 2 && segments[1] == "verify" {
		return target{route: routeBackupVerify, Arg: segments[0]}
	}
	return target{}
}
