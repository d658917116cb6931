package router

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/callers"
	"lockstep/router/compress"
)

// Restores creates groups from recordings. Refusals are a *Problem.
type Restores interface {
	// MayRestore checks whether Restore can succeed, before the recording is uploaded.
	MayRestore(ctx context.Context, spec RestoreSpec) error
	// Restore creates a group with a recording's state at some point, and waits until it accepts
	// updates. The spec's timeout starts once the recording is read. Restore never changes an
	// existing group, and leaves nothing behind if it is interrupted.
	Restore(ctx context.Context, spec RestoreSpec, recording io.Reader) (Restored, error)
	// Fork is like Restore, but reads another group's remaining history.
	Fork(ctx context.Context, spec RestoreSpec, group string) (Restored, error)
}

// RestoreSpec describes a group to restore.
type RestoreSpec struct {
	GroupSpec // placed automatically if Nodes and Copies are unset
	// AtRevision and AtMillis are the last revision or time to restore. 0 means everything.
	AtRevision uint64
	AtMillis   int64
	// Bytes is the recording's size, if positive.
	Bytes int64
	// By is who asked for it, for the record.
	By   string
	Wait time.Duration
}

// Restored describes a restored group.
type Restored struct {
	GroupStatus
	// Recording names the recorded group. Restored and Time identify the last restored revision.
	// The new group's revisions continue at least a million higher.
	Recording string    `json:"recording"`
	Restored  uint64    `json:"restored_revision"`
	Time      time.Time `json:"restored_time"`
	// Transactions counts the replayed transactions, and Digests the verified digests.
	Transactions uint64 `json:"transactions"`
	Digests      uint64 `json:"digests"`
	Incarnation  uint64 `json:"incarnation"`
}

// restore creates a group from the recording in the body, or from another group's history.
func (s *Server) restore(rq *request) *Problem {
	spec, from, p := s.restoreSpec(rq)
	body := rq.bodyStream()
	if p == nil && from == "" && body == nil {
		p = &Problem{Code: "malformed", Detail: "send a recording as the body, or name a group to fork with ?from="}
	}
	if p != nil {
		s.drainAll(rq, body)
		return p
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var done Restored
	var err error
	if from != "" {
		done, err = s.cfg.Cluster.Fork(ctx, spec, from)
	} else {
		done, err = s.restoreBody(ctx, rq, spec, body)
	}
	if err != nil {
		s.drainAll(rq, body)
		if isTimeout(err) && !errors.Is(err, context.DeadlineExceeded) {
			return &Problem{Code: "deadline_exceeded", Detail: "the rest of the recording did not arrive in time; nothing was created"}
		}
		return problemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusCreated, done)
}

// restoreBody restores the recording in a body, which may be compressed.
func (s *Server) restoreBody(ctx context.Context, rq *request, spec RestoreSpec, body io.Reader) (Restored, error) {
	from := &idleTimeoutReader{body: body, conn: rq.ctx.Conn(), idle: s.cfg.StreamIdle, last: s.stopping}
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
func (s *Server) drainAll(rq *request, body io.Reader) {
	if body == nil {
		return
	}
	rq.ctx.SetConnectionClose()
	_ = rq.ctx.SetReadDeadline(time.Now().Add(restoreDrainTime))
	_, _ = io.Copy(io.Discard, body)
}

func (s *Server) restoreSpec(rq *request) (spec RestoreSpec, from string, p *Problem) {
	args := rq.ctx.QueryArgs()
	spec.Bytes = int64(rq.ctx.Request.Header.ContentLength())
	spec.Name, spec.Wait, spec.By, from = rq.group, rq.timeout, string(args.Peek("by")), string(args.Peek("from"))
	wrong := func(detail string) (RestoreSpec, string, *Problem) {
		return spec, from, &Problem{Code: "malformed", Detail: detail}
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
	if len(spec.By) > maxRecoveryBy {
		return wrong("by: it is too long")
	}
	if !validGroupName(rq.group) {
		return spec, from, invalidGroupName()
	}
	// A fork reads the whole group, like an export.
	if from != "" && s.cfg.Callers != nil && s.cfg.Callers.Directory().On {
		return spec, from, permitted(rq.caller, callers.Administer, from)
	}
	return spec, from, nil
}
