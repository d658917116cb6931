package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

const (
	// exportFrame limits the payload of one frame between nodes.
	exportFrame = 1 << 20
	// relayEndWait is how long a node may take to end its answer when asked to.
	relayEndWait = 5 * time.Second
)

// exportQuestion asks a node for a recording or a change feed, on a dedicated connection. Each
// frame of the answer starts with its kind: exportRefused, or exportBegun followed by pieces and
// exportEnded. The asker may send one more frame, a refusal as JSON, with which the answer then
// ends.
type exportQuestion struct {
	Group   string        `json:"group"`
	From    string        `json:"from"`
	Follow  time.Duration `json:"follow"`
	Timeout time.Duration `json:"timeout"` // for the first frame
	// WithoutSettings is that of api.ExportOptions.
	WithoutSettings bool `json:"without_settings,omitempty"`
	// Changes has the options for service.Changes.
	Changes *api.ChangesOptions `json:"changes,omitempty"`
	// Range asks for a part of a cluster's backup instead of From and Follow.
	Range *api.LogRange `json:"range,omitempty"`
	// Catalog is the catalog revision that the asker has read. Access checks must not use an older
	// one.
	Catalog uint64 `json:"catalog,omitempty"`
}

const (
	exportBegun   byte = 1 // no payload
	exportRefused byte = 2 // a refusal as JSON
	exportPiece   byte = 3
	exportEnded   byte = 4 // the error, or nothing after success
)

// refusal is the encoding of an *api.Problem between nodes.
type refusal struct {
	Code   string `json:"code"`
	Detail string `json:"detail"`
	// Revision is the earliest or the latest revision that a change feed has.
	Revision uint64                  `json:"revision,omitempty"`
	Errors   []program.PointerDetail `json:"errors,omitempty"`
}

func (r *refusal) problem() *api.Problem {
	return &api.Problem{Code: r.Code, Detail: r.Detail, Revision: r.Revision, Errors: program.Received(r.Errors)}
}

// relayed opens a recording or a change feed on another node.
func (ex *Exporter) relayed(ctx context.Context, service byte, q exportQuestion) (api.Recording, error) {
	group := q.Group
	q.Catalog = ex.Catalog.Current().Revision
	q.Timeout = timing.DefaultWait
	if at, ok := ctx.Deadline(); ok {
		q.Timeout = time.Until(at)
	}
	raw, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	last := errors.New("no node that has a copy of the group is known")
	for _, id := range ex.Remote.Servers(ex.Catalog.Current(), group) {
		var r *relayedRecording
		if r, err = ex.askExport(ctx, service, id, raw, q.Timeout); err == nil {
			return r, nil
		}
		var p *api.Problem
		if errors.As(err, &p) && !slices.Contains(nodeCodes, p.Code) {
			return nil, err
		}
		last = err
	}
	if _, ok := errors.AsType[*api.Problem](last); ok {
		return nil, last
	}
	return nil, &api.Problem{Code: "no_primary", Group: group, Detail: "no node with a copy of the group could be reached: " + last.Error()}
}

// nodeCodes are the codes that concern only one node, so another may succeed.
var nodeCodes = []string{"starting", "overloaded", "unavailable", "no_quorum", "deadline_exceeded"}

func (ex *Exporter) askExport(ctx context.Context, service byte, id txlog.NodeID, question []byte, wait time.Duration) (*relayedRecording, error) {
	conn, err := ex.Peers.Dial(ctx, uint64(id), service)
	if err != nil {
		return nil, err
	}
	_ = conn.SetReadDeadline(time.Now().Add(wait))
	err = conn.Send(question)
	var first []byte
	if err == nil {
		first, err = conn.ReadFrame()
	}
	if err == nil && (len(first) == 0 || first[0] != exportBegun) {
		err = refusedExport(first)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return &relayedRecording{conn: conn}, nil
}

func refusedExport(frame []byte) error {
	var r refusal
	if len(frame) == 0 || frame[0] != exportRefused || json.Unmarshal(frame[1:], &r) != nil {
		return errors.New("the node's answer can't be read")
	}
	return r.problem()
}

// relayedRecording passes on what another node writes.
type relayedRecording struct{ conn *peer.Conn }

// Close ends the connection, and with it the other node's work.
func (r *relayedRecording) Close() { _ = r.conn.Close() }

// end asks the other node to end its answer with the reason, if that is meant for the client. Its
// remaining output is still relayed.
func (r *relayedRecording) end(why error) {
	if p, ok := errors.AsType[*api.Problem](why); !ok || r.conn.Send(refusalOf(p)) != nil {
		r.Close()
		return
	}
	time.AfterFunc(relayEndWait, r.Close)
}

// Write relays pieces as they arrive. A slow client slows the other node down, up to that node's
// write timeout.
func (r *relayedRecording) Write(ctx context.Context, w io.Writer) error {
	stop := context.AfterFunc(ctx, func() { r.end(context.Cause(ctx)) })
	defer stop()
	var buf []byte
	for {
		// The other node sends something at least every exportSilence.
		_ = r.conn.SetReadDeadline(time.Now().Add(2*exportSilence + timing.DefaultWait))
		frame, err := r.conn.ReadFrameInto(buf)
		if err != nil {
			return fmt.Errorf("read the recording from the node that has a copy: %w", err)
		}
		buf = frame
		switch {
		case len(frame) > 0 && frame[0] == exportPiece:
			if _, err := w.Write(frame[1:]); err != nil {
				return err
			}
		case len(frame) == 1 && frame[0] == exportEnded:
			return nil
		case len(frame) > 1 && frame[0] == exportEnded:
			return errors.Join(context.Cause(ctx), errors.New(string(frame[1:])))
		default:
			return errors.New("read the recording from the node that has a copy: it sent an unexpected frame")
		}
	}
}

// ServeExport sends a recording to another node.
func (ex *Exporter) ServeExport(_ uint64, conn *peer.Conn) { ex.relay(conn, ex.exportForPeer) }

// ServeChanges sends a change feed to another node.
func (ex *Exporter) ServeChanges(_ uint64, conn *peer.Conn) { ex.relay(conn, ex.changesForPeer) }

// relay reads an exportQuestion and streams the answer.
func (ex *Exporter) relay(conn *peer.Conn, begin func(context.Context, exportQuestion) (api.Recording, error)) {
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(timing.DefaultWait))
	frame, err := conn.ReadFrame()
	var q exportQuestion
	if err != nil || json.Unmarshal(frame, &q) != nil || q.Follow < 0 || q.Follow > api.MaxExportFollow {
		return
	}
	ex.Catalog.WaitRevision(ex.Self.Ctx, q.Catalog)
	ctx, cancelBegin := context.WithTimeout(ex.Self.Ctx, min(max(q.Timeout, 0), timing.DefaultWait))
	rec, err := begin(ctx, q)
	cancelBegin()
	if err != nil {
		_ = conn.Send(append([]byte{exportRefused}, refusalOf(err)...))
		return
	}
	defer rec.Close()
	if conn.Send([]byte{exportBegun}) != nil {
		return
	}
	ctx, cancel := context.WithCancelCause(ex.Self.Ctx)
	defer cancel(nil)
	// Stop if the asker sends a reason or disconnects.
	_ = conn.SetReadDeadline(time.Time{})
	var watching sync.WaitGroup
	watching.Go(func() {
		var r refusal
		if frame, err := conn.ReadFrame(); err == nil && json.Unmarshal(frame, &r) == nil && r.Code != "" {
			cancel(r.problem())
		}
		cancel(nil)
	})
	end := []byte{exportEnded}
	if err := rec.Write(ctx, pieceWriter{conn}); err != nil {
		end = append(end, err.Error()...)
	}
	_ = conn.Send(end)
	_ = conn.Close()
	watching.Wait()
}

// exportForPeer opens a local recording for another node. A request is never relayed twice.
func (ex *Exporter) exportForPeer(ctx context.Context, q exportQuestion) (api.Recording, error) {
	c := ex.Replicas.Serving(q.Group)
	if c == nil || q.Group == catalog.SystemGroup {
		return nil, &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	if q.Range != nil {
		return ex.exportRange(ctx, c, *q.Range)
	}
	return ex.ExportLocal(ctx, c, api.ExportOptions{From: q.From, Follow: q.Follow, WithoutSettings: q.WithoutSettings})
}

func refusalOf(err error) []byte {
	r := refusal{Code: "starting", Detail: err.Error()}
	if p, ok := errors.AsType[*api.Problem](err); ok {
		r = refusal{Code: p.Code, Detail: p.Detail, Revision: p.Revision, Errors: p.Errors}
	}
	raw, _ := json.Marshal(r) // strings always encode
	return raw
}

// pieceWriter is a writer that sends exportPiece frames.
type pieceWriter struct{ conn *peer.Conn }

func (p pieceWriter) Write(b []byte) (int, error) {
	for at := 0; at < len(b); at += exportFrame {
		end := min(at+exportFrame, len(b))
		if err := p.conn.WriteParts([]byte{exportPiece}, b[at:end]); err != nil {
			return at, err
		}
	}
	return len(b), p.conn.Flush()
}
