package router

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/compress"
)

// restoreDrainTime is how long the rest of a refused recording is read. That is enough for a
// large one on a typical network, though not at exportRate.
const restoreDrainTime = time.Minute

// A restore without history has a path of its own, because the first release ignores unknown
// parameters and would copy the history.
const (
	routeRestore          = "restore"
	routeRestoreNoHistory = "restore_no_history"
)

// chooseHistory refuses a fork that doesn't choose. Forks are often made for other readers than the original has.
const chooseHistory = "history: the readers of a fork can see deleted rows in its history; give history=true to keep that, or history=false to leave it out. " +
	"A command line before version 0.2.0 has only --no-history: upgrade it to get --with-history"

// Restores creates groups from recordings. Refusals are an *api.Problem.
type Restores interface {
	// MayRestore checks whether Restore can succeed, before the recording is uploaded.
	MayRestore(ctx context.Context, spec api.RestoreSpec) error
	// Restore creates a group with a recording's state at some point, and waits until it accepts
	// updates. The spec's timeout starts once the recording is read. Restore never changes an
	// existing group, and leaves nothing behind if it is interrupted.
	Restore(ctx context.Context, spec api.RestoreSpec, recording io.Reader) (api.Restored, error)
	// Fork is like Restore, but reads another group's remaining history.
	Fork(ctx context.Context, spec api.RestoreSpec, group string) (api.Restored, error)
}

// restore creates a group from the recording in the body, or from another group's history.
func (s *Server) restore(rq *Request) *api.Problem {
	spec, from, p := s.restoreSpec(rq)
	if p == nil && rq.Text("upload") != "" {
		return s.restorePart(rq, spec)
	}
	body := rq.bodyStream()
	if p == nil && from == "" && body == nil {
		p = &api.Problem{Code: "malformed", Detail: "send a recording as the body, or name a group to fork with ?from="}
	}
	if p != nil {
		drainAll(rq, body)
		return p
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var done api.Restored
	var err error
	if from != "" {
		done, err = s.cfg.Cluster.Fork(ctx, spec, from)
	} else {
		done, err = s.restoreBody(ctx, rq, spec, body)
	}
	if err != nil {
		drainAll(rq, body)
	}
	return answerRestore(rq, done, err)
}

func answerRestore(rq *Request, done api.Restored, err error) *api.Problem {
	if err != nil {
		if isTimeout(err) && !errors.Is(err, context.DeadlineExceeded) {
			return &api.Problem{Code: "deadline_exceeded", Detail: "the rest of the recording did not arrive in time; nothing was created"}
		}
		return ProblemOf(err)
	}
	roles := rq.srv.cfg.Callers.Directory().RolesReaching(rq.Group)
	if rq.Caller.May(callers.Administer, "") {
		done.Roles = roles
	} else {
		done.HiddenRoles = len(roles)
	}
	return rq.Answer(fasthttp.StatusCreated, done)
}

// restoreBody restores the recording in a body, which may be compressed.
func (s *Server) restoreBody(ctx context.Context, rq *Request, spec api.RestoreSpec, body io.Reader) (api.Restored, error) {
	from := &idleTimeoutReader{body: body, conn: rq.HTTP.Conn(), idle: s.cfg.StreamIdle, last: s.stopping}
	if rq.encoding == compress.Identity {
		return s.cfg.Cluster.Restore(ctx, spec, from)
	}
	plain := s.coders.NewReader(rq.encoding, body)
	defer plain.Release()
	from.body = plain
	done, err := s.cfg.Cluster.Restore(ctx, spec, from)
	if err != nil && isCorrupt(plain.Err()) {
		return done, brokenBody(rq, plain.Err())
	}
	return done, err
}

// drainAll discards the rest of a refused recording. Otherwise the client would get a connection
// reset instead of the response.
func drainAll(rq *Request, body io.Reader) {
	if body == nil {
		return
	}
	rq.HTTP.SetConnectionClose()
	_ = rq.HTTP.SetReadDeadline(time.Now().Add(restoreDrainTime))
	_, _ = io.Copy(io.Discard, body)
}

func (s *Server) restoreSpec(rq *Request) (spec api.RestoreSpec, from string, p *api.Problem) {
	args := rq.HTTP.QueryArgs()
	spec.Bytes = int64(rq.HTTP.Request.Header.ContentLength())
	spec.Name, spec.Wait, spec.By, from = rq.Group, rq.Timeout, string(args.Peek("by")), string(args.Peek("from"))
	spec.WithSettings, spec.OfCluster = rq.Flag("settings", false), rq.Flag("cluster", false)
	spec.KeepSequences = rq.Flag("keep_sequences", false)
	spec.OverrulePolicy = rq.Flag("overrule_policy", false)
	rq.OverrulesPolicy = spec.OverrulePolicy && !rq.isMiddlePart()
	spec.DefaultSettings = !rq.Flag("settings", true)
	spec.NoHistory = rq.route.Name == routeRestoreNoHistory || !rq.Flag("history", true)
	wrong := func(detail string) (api.RestoreSpec, string, *api.Problem) {
		return spec, from, &api.Problem{Code: "malformed", Detail: detail}
	}
	if parts := rq.Text("upload") != ""; parts != args.Has("offset") || parts && from != "" {
		return wrong("upload and offset: give both to send a recording in parts, and leave out from")
	}
	if nodes := string(args.Peek("nodes")); nodes != "" {
		spec.Nodes = strings.Split(nodes, ",")
	}
	if text := string(args.Peek("copies")); text != "" {
		var err error
		if spec.Copies, err = strconv.Atoi(text); err != nil || spec.Copies < 1 || spec.Nodes != nil {
			return wrong("copies: write a positive number, or name the nodes, not both")
		}
	}
	if text := string(args.Peek("at")); text != "" {
		at, err := time.Parse(time.RFC3339, text)
		if spec.AtRevision, _ = strconv.ParseUint(text, 10, 64); spec.AtRevision == 0 {
			if spec.AtMillis = at.UnixMilli(); err != nil || spec.AtMillis <= 0 {
				return wrong("at: write a revision, such as 1042, or a time, such as 2026-01-31T12:00:00Z")
			}
		}
	}
	if len(spec.By) > api.MaxByBytes {
		return wrong("by: it is too long")
	}
	if p := api.CheckGroupName(rq.Group); p != nil {
		return spec, from, p
	}
	if spec.OfCluster && (from != "" || args.Has("at") || args.Has("history")) {
		return wrong("cluster: send the group's recording up to the point, and leave out from, at and history")
	}
	if spec.OverrulePolicy { // the policies are the cluster's, so a tenant's admin can't lift them
		if p := rq.Require(callers.Operate, ""); p != nil {
			return spec, from, p
		}
	}
	if spec.OfCluster {
		return spec, from, rq.Require(callers.Administer, "")
	}
	// Anybody can make a recording, but a fork has only what this cluster has accepted.
	spec.NoSecrets = from == "" && rq.Require(callers.Administer, "") != nil
	// A fork reads the whole group, like an export.
	if from != "" && rq.Restricted() {
		if p := permitted(rq.Caller, callers.Administer, from); p != nil {
			return spec, from, p
		}
	}
	if from != "" && !spec.NoHistory && !args.Has("history") {
		return wrong(chooseHistory)
	}
	return spec, from, nil
}

// checkRestore refuses a restore that would fail after the upload.
func (s *Server) checkRestore(rq *Request) *api.Problem {
	spec, _, p := s.restoreSpec(rq)
	if p != nil {
		return p
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.ReadPatience)
	defer cancel()
	if err := s.cfg.Cluster.MayRestore(ctx, spec); err != nil {
		return ProblemOf(err)
	}
	return nil
}
