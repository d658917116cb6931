package router

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

const (
	// maxPartedRestores limits the restores in parts that a node runs or remembers.
	maxPartedRestores = 64
	// partWait limits how long a part waits for its restore. Proxies give up after a minute.
	partWait = 20 * time.Second
)

// partedRestores are the restores whose recordings come in several requests, because a proxy limits
// their size. They exist only in this node's memory.
type partedRestores struct {
	mu    sync.Mutex
	byKey map[partedKey]*partedRestore
}

type partedKey struct {
	caller, group, upload string
	noHistory             bool
}

// partedRestore is a running Restore, and the reader of its recording.
type partedRestore struct {
	srv   *Server
	parts chan []byte // an empty one is the end
	rest  []byte      // of the part being read
	err   error       // of all further reads

	taking   sync.Mutex // held by the request that hands over a part
	received int

	done    chan struct{} // closed when the following are set
	result  api.Restored
	failure error
	ended   time.Time
}

func (r *partedRestore) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		select {
		case r.rest = <-r.parts:
			if len(r.rest) == 0 {
				r.err = io.EOF
			}
		case <-time.After(r.srv.cfg.StreamIdle):
			r.err = os.ErrDeadlineExceeded
		case <-r.srv.stopping:
			r.err = &api.Problem{Code: "draining", Detail: "the node is stopping, and nothing was made: restore again"}
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, r.err
}

func (rq *Request) partOffset() int { return rq.HTTP.QueryArgs().GetUintOrZero("offset") }

// isMiddlePart reports whether a request is neither the first nor the last part of a restore. Those
// would flood the audit log, so it has only those that are refused for good.
func (rq *Request) isMiddlePart() bool {
	restores := rq.route.Name == routeRestore || rq.route.Name == routeRestoreNoHistory
	return restores && rq.Text("upload") != "" && rq.partOffset() > 0 && rq.HTTP.Request.Header.ContentLength() > 0
}

// repeatsPart reports whether clients send a part again after this problem.
func repeatsPart(p *api.Problem) bool {
	return p.Passing() || p.Code == "node_unavailable" || p.Code == "change_in_progress" || p.Code == "deadline_exceeded"
}

// restorePart takes a part of a recording. It skips the bytes that it has, so a part can be repeated.
func (s *Server) restorePart(rq *Request, spec api.RestoreSpec) *api.Problem {
	if p := s.readBody(rq, MaxDocumentBytes); p != nil {
		return p
	}
	r, p := s.parted.find(rq, spec)
	if p != nil {
		return p
	}
	busy := &api.Problem{Code: "change_in_progress", Detail: "the restore is still busy: send this part again"}
	if !r.taking.TryLock() {
		return busy
	}
	defer r.taking.Unlock()
	known := r.received - rq.partOffset()
	if known < 0 {
		return partsElsewhere()
	}
	ctx, cancel := context.WithTimeout(s.ctx, min(partWait, rq.Timeout))
	defer cancel()
	fresh, last := bytes.Clone(rq.Body()[min(known, len(rq.Body())):]), len(rq.Body()) == 0
	for last || len(fresh) > 0 {
		select {
		case r.parts <- fresh:
			r.received, fresh = r.received+len(fresh), nil
		case <-r.done:
			return answerRestore(rq, r.result, r.failure)
		case <-ctx.Done():
			return busy
		}
	}
	rq.HTTP.SetStatusCode(fasthttp.StatusAccepted)
	return nil
}

// partsElsewhere is retryable, because a proxy may choose another node each time.
func partsElsewhere() *api.Problem {
	return &api.Problem{Code: "node_unavailable", Detail: "this node lacks the earlier parts of the recording: send this one to the node that has them, or restore again if that has stopped"}
}

// find returns a request's restore. The part at offset 0 begins it.
func (all *partedRestores) find(rq *Request, spec api.RestoreSpec) (*partedRestore, *api.Problem) {
	s, key := rq.srv, partedKey{rq.Caller.Who().Name, rq.Group, rq.Text("upload"), spec.NoHistory}
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byKey, func(_ partedKey, r *partedRestore) bool {
		select {
		case <-r.done:
			return time.Since(r.ended) > s.cfg.StreamIdle
		default:
			return false
		}
	})
	switch r := all.byKey[key]; {
	case r != nil:
		return r, nil
	case rq.partOffset() > 0 || s.isStopping():
		return nil, partsElsewhere()
	case len(all.byKey) >= maxPartedRestores:
		return nil, &api.Problem{Code: "overloaded", Detail: fmt.Sprintf("this node has %d recent restores in parts: wait a minute, or ask another node", maxPartedRestores)}
	case all.byKey == nil:
		all.byKey = map[partedKey]*partedRestore{}
	}
	r := &partedRestore{srv: s, parts: make(chan []byte), done: make(chan struct{}), failure: errPanicked}
	all.byKey[key] = r
	go func() {
		defer close(r.done)
		defer s.recoverPanic("restoring a group")
		r.result, r.failure = s.cfg.Cluster.Restore(s.ctx, spec, r)
		r.ended, r.rest = time.Now(), nil
	}()
	return r, nil
}

// wait returns when no restore uses the node any more. The server's context must have ended.
func (all *partedRestores) wait() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.byKey {
		<-r.done
	}
}
