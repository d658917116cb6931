package router

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/router/api"
)

const (
	// Pieces from pacedPieceBytes on give way to transactions. If these come at busyGroupRate per
	// second or more, the pause after a piece is piecePauseFactor times as long as the piece took.
	pacedPieceBytes  = 64 << 10
	busyGroupRate    = 300
	piecePauseFactor = 3
	maxPiecePause    = 200 * time.Millisecond
	// maxStepPause limits the pause before a refused step of a transfer is repeated.
	maxStepPause = 200 * time.Millisecond
)

// Uploads and downloads are sequences of short steps. The node that has the client's connection
// takes each step at its own replica, or forwards it. So neither depends on a second node staying
// up, and no node holds a snapshot or more than a piece for them.

type fileStepKind string

const (
	stepWrite  fileStepKind = "write"
	stepRecall fileStepKind = "recall" // finds the outcome of an upload that has finished
	stepStat   fileStepKind = "stat"
	stepPiece  fileStepKind = "piece"
)

// fileStep is a step for the file in the request's path.
type fileStep struct {
	Kind  fileStepKind
	Write file.Write
	// Level, Revision and Lag are the consistency of a read. Without a level, the replica must have
	// reached Revision.
	Level    string
	Revision uint64
	Lag      time.Duration
	// Content and Offset name a piece.
	Content uint64
	Offset  int64
}

// stepResult has what a step has found.
type stepResult struct {
	Revision uint64
	Progress file.Progress
	Stored   *file.Stored // nil unless the upload has finished
	File     *file.File
	piece    []byte
}

// transfer takes the steps of one request.
type transfer struct {
	*Request
	slots     transferSlots // nil if it takes only one step
	elsewhere bool          // the local replica is behind
}

// take takes a step. Each has the request's whole timeout. It waits out refusals that usually pass,
// because they would end a long transfer.
func (t *transfer) take(step *fileStep) (r stepResult, p *api.Problem) {
	if over := t.srv.usage.Owes(t.Caller, time.Now()); over.Wait > 0 {
		t.srv.rest(over.Wait) // a caller's cost limit slows its transfer down
	}
	t.Deadline = time.Now().Add(t.Timeout)
	var before *api.Problem
	for pause := retryPauseMin; ; pause = min(2*pause, maxStepPause) {
		r, p = t.attempt(step)
		if before != nil && before.Code == "row_held" && step.cutOff(p) {
			return r, before // the hold has used up the time
		}
		passing := p != nil && !p.Unknown && (p.Code == "overloaded" || p.Code == "no_primary" || p.Code == "starting" || p.Code == "row_held")
		if !passing || time.Until(t.Deadline) < 2*pause || !t.srv.rest(pause) {
			return r, p
		}
		before = p
	}
}

// cutOff reports whether an attempt has run out of time, and can't have stored the file.
func (step *fileStep) cutOff(p *api.Problem) bool {
	if p == nil || step.Write.Step.Finish && (p.Unknown || p.Code == "outcome_unknown") {
		return false
	}
	return p.Code == "deadline_exceeded" || p.Code == "outcome_unknown"
}

func (t *transfer) attempt(step *fileStep) (stepResult, *api.Problem) {
	if p := t.FindReplica(); p != nil {
		return stepResult{}, p
	}
	if t.local != nil && !t.elsewhere {
		r, p := t.takeHere(step)
		if t.elsewhere = p != nil && p.Code == "behind"; !t.elsewhere {
			return r, p
		}
	}
	return t.forward(step)
}

func (t *transfer) takeHere(step *fileStep) (r stepResult, p *api.Problem) {
	if step.Kind == stepWrite {
		if r, p = t.write(&step.Write); p != nil && p.Code == file.CodeQuota {
			nameRemedy(t.Request, p, &step.Write)
		}
		return r, p
	}
	level := consistency{level: cmp.Or(step.Level, "session"), revision: step.Revision, lag: step.Lag}
	t.Start = time.Now()
	half := t.Start.Add(time.Until(t.Deadline) / 2) // the rest is for another replica
	if p := t.srv.await(t.Request, t.local, level, half, half); p != nil {
		return r, p
	}
	if step.Kind == stepRecall {
		r.Revision, p = t.Recall(finishing(&step.Write), &r.Stored)
		return r, p
	}
	v, err := t.local.View(t.Caller.Who())
	if err != nil {
		return r, ReadFailed(err)
	}
	defer v.Close()
	files, p := readableFiles(v, t.Arg)
	if p != nil {
		return r, p
	}
	if r.Revision = v.Revision(); step.Kind == stepStat {
		r.File = files.File(t.Arg)
	} else {
		r.piece = files.Piece(step.Content, step.Offset)
	}
	if err := files.Err(); err != nil {
		return r, ReadFailed(err)
	}
	return r, nil
}

// finishing identifies the operation that finishes an upload. It has the upload's key as its id, so
// it runs once. The uploader compares the content.
func finishing(w *file.Write) *Operation {
	return &Operation{Key: w.Key, EndsUpload: true, Fingerprint: program.NewOperation("file.finish", []string{w.Path}).Fingerprint(),
		Build: func(Catalog) (program.Typed, *api.Problem) { return w.Operation(), nil }}
}

// write runs an operation of an upload.
func (t *transfer) write(w *file.Write) (r stepResult, p *api.Problem) {
	if refusal := t.checkRetention(w); refusal != nil {
		return t.refuseUnlessFinished(w, refusal)
	}
	if w.Step.Begin && t.local.isLate(w.Key, t.senderClock()) { // only its beginning, because an upload may outlast key_retention
		return t.refuseUnlessFinished(w, idExpired(w.Key))
	}
	if refusal := t.checkRoom(w); refusal != nil {
		return t.refuseUnlessFinished(w, refusal)
	}
	op, result := &Operation{AnyTime: w.Step.Cancel}, any(&r.Progress)
	if w.Step.Finish {
		op, result = finishing(w), &r.Stored
	}
	op.Build = func(c Catalog) (program.Typed, *api.Problem) {
		limits, p := fileSettings(c)
		folder := limits.Folders[file.Folder(w.Path)]
		w.Step.Quotas = file.Quotas{Group: limits.Quota, Folder: folder.Quota}
		sent := *w
		sent.Step.RetainMillis = t.retention(c, &w.Step, folder.Retain)
		return sent.Operation(), p
	}
	if len(w.Data) < pacedPieceBytes {
		r.Revision, p = t.Operate(op, result)
		return r, p
	}
	p = t.local.pieces.turn(t.srv, t.Deadline, func() (uint64, int64, *api.Problem) {
		r.Revision, p = t.Operate(op, result)
		return r.Revision, r.Progress.Writes, p
	})
	return r, p
}

// forward takes a step at another node. The request is a PUT to the file, which is never forwarded
// otherwise. Its body and that of the answer are a line of JSON, followed by data.
func (t *transfer) forward(step *fileStep) (r stepResult, p *api.Problem) {
	unreachable := &api.Problem{Code: "no_primary", Detail: "no node with a copy of the group could be reached", Group: t.Group}
	ctx, cancel := context.WithDeadline(t.srv.ctx, t.Deadline)
	defer cancel()
	t.srv.metrics.forwarded.Inc()
	raw, again, err := t.srv.cfg.Forwarder.Forward(ctx, t.Group, func() ([]byte, error) { return t.encodeStep(step) })
	var answer fasthttp.Response
	if err == nil {
		err = decodeAnswer(raw, &answer)
	}
	switch finishes := step.Write.Step.Finish; {
	case err != nil && finishes && !errors.Is(err, api.ErrNotForwarded):
		return r, &api.Problem{Code: "outcome_unknown", Detail: "the request was forwarded to a node that did not answer", ID: step.Write.Key}
	case err != nil:
		return r, unreachable
	case answer.StatusCode() != fasthttp.StatusOK:
		return r, problemFrom(&answer, finishes && again)
	}
	head, data, _ := bytes.Cut(answer.Body(), []byte{'\n'})
	if err := json.Unmarshal(head, &r); err != nil {
		return r, ProblemOf(err)
	}
	r.piece = data
	return r, nil
}

func (t *transfer) encodeStep(step *fileStep) ([]byte, error) {
	head, err := json.Marshal(step)
	if err != nil {
		return nil, err
	}
	var req fasthttp.Request
	h, left := &req.Header, time.Until(t.Deadline)
	h.SetMethod(fasthttp.MethodPut)
	h.SetRequestURIBytes(t.HTTP.URI().PathOriginal())
	h.SetHost("lockstep")
	h.Set("Request-Timeout", strconv.FormatFloat(max((left-min(left/10, answerGrace)).Seconds(), 0.001), 'f', 3, 64))
	h.SetBytesV(headerRequestID, t.HTTP.Response.Header.Peek(headerRequestID))
	if key := t.HTTP.Request.Header.Peek("Idempotency-Key"); key != nil {
		h.SetBytesV("Idempotency-Key", key) // see mayBeRetry
	}
	t.nameCaller(h)
	t.passClock(h)
	t.passRestores(h)
	if err := t.passEra(h); err != nil {
		return nil, err
	}
	req.SetBodyRaw(append(append(head, '\n'), step.Write.Data...))
	return encoded(&req)
}

// problemFrom reads another node's problem. doubt means that an earlier attempt may have run.
func problemFrom(answer *fasthttp.Response, doubt bool) *api.Problem {
	var d struct {
		Code, Detail, ID, Outcome string
		Revision                  uint64
		Window                    string
		Opens                     string `json:"opens_at"`
	}
	if err := json.Unmarshal(answer.Body(), &d); err != nil {
		return ProblemOf(err)
	}
	p := api.EngineProblem(d.Code, d.Detail)
	p.ID, p.Revision, p.Unknown = d.ID, d.Revision, d.Outcome == api.OutcomeUnknown || doubt && d.Revision == 0
	if d.Opens != "" {
		seconds, _ := strconv.Atoi(string(answer.Header.Peek(fasthttp.HeaderRetryAfter)))
		p.SetWindow(api.ClosedWindow{Name: d.Window, Opens: d.Opens, RetryAfter: time.Duration(seconds) * time.Second})
	}
	return p
}

// serveFileStep takes a step for another node.
func serveFileStep(rq *Request) *api.Problem {
	var step fileStep
	head, data, _ := bytes.Cut(rq.HTTP.Request.Body(), []byte{'\n'})
	if err := json.Unmarshal(head, &step); err != nil {
		return ProblemOf(err)
	}
	step.Write.Path, step.Write.Data = rq.Arg, data
	r, p := (&transfer{Request: rq}).takeHere(&step)
	if p != nil {
		return p
	}
	head, err := json.Marshal(r)
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.SetBody(append(append(head, '\n'), r.piece...))
	return nil
}

// piecePacer lets one piece at a time into a group's log from this node, and pauses after it while
// the group has other work. Transactions wait while a piece is written and applied.
type piecePacer struct {
	once sync.Once
	lock chan struct{}

	// These describe the last piece.
	revision uint64
	writes   int64
	ended    time.Time
	pause    time.Duration
}

// turn calls write when the next piece may go. write returns the piece's revision, and the group's
// count of pieces if it is known.
func (pp *piecePacer) turn(s *Server, deadline time.Time, write func() (revision uint64, writes int64, p *api.Problem)) *api.Problem {
	pp.once.Do(func() { pp.lock = make(chan struct{}, 1) })
	timeout := time.NewTimer(time.Until(deadline))
	defer timeout.Stop()
	select {
	case pp.lock <- struct{}{}:
		defer func() { <-pp.lock }()
	case <-timeout.C:
		return &api.Problem{Code: "overloaded", Detail: "too many uploads to this group are waiting"}
	}
	if wait := time.Until(pp.ended.Add(pp.pause)); wait > 0 {
		s.rest(wait)
	}
	began := time.Now()
	revision, writes, p := write()
	if p == nil {
		pp.note(revision, max(writes, pp.writes+1), began, time.Now())
	}
	return p
}

// note computes the pause from the rate of the transactions between the last two pieces.
func (pp *piecePacer) note(revision uint64, writes int64, began, ended time.Time) {
	others := max(0, int64(revision-pp.revision)-(writes-pp.writes))
	busy := min(1, float64(others)/ended.Sub(pp.ended).Seconds()/busyGroupRate)
	pp.pause = min(time.Duration(busy*piecePauseFactor*float64(ended.Sub(began))), maxPiecePause)
	pp.revision, pp.writes, pp.ended = revision, writes, ended
}
