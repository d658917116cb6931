package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog/peer"
)

// A relayed restore has a connection of its own. The asker sends an order, and then one piece of the recording
// for each frameMore. So a slow replay never blocks a write. An empty piece is the end.
const (
	frameMore  byte = 1
	frameBusy  byte = 2 // the node is still at work
	frameEnded byte = 3 // followed by an ending as JSON
)

const (
	// A piece is sent when it has pieceBytes, or when bytes arrive after pieceTime.
	pieceBytes = 1 << 20
	pieceTime  = time.Second
	// busyEvery lies between two frameBusy. A node that is silent for relaySilence counts as lost.
	busyEvery    = 5 * time.Second
	relaySilence = time.Minute
	// pieceWait is longer than the asker waits for its own source.
	pieceWait = 15 * time.Minute
)

// ending is the result of a relayed restore.
type ending struct {
	Restored api.Restored
	Problem  *api.Problem
	Differs  bool // the problem is a mismatch
}

// notBegun is the error of a node that has taken nothing of the recording, so that another can be asked.
type notBegun struct{ error }

// relay lets another node stage a restore. The recording passes through this node's memory only.
func (bk *Manager) relay(ctx context.Context, to catalog.Node, o order, file io.Reader) (api.Restored, error) {
	unreachable := func(err error) error {
		return notBegun{&api.Problem{Code: "unavailable", Group: o.Spec.Name, Detail: fmt.Sprintf(
			"%s must not store this data or has no room, and can't pass it to %s (%v): ask that node; nothing was made", bk.Self.Config.Name, to.Name, err)}}
	}
	question, err := json.Marshal(o)
	if err != nil {
		return api.Restored{}, err
	}
	conn, err := bk.Peers.Dial(ctx, uint64(to.ID), service.Stage)
	if err != nil {
		return api.Restored{}, unreachable(err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	var frame []byte
	begun, buffer := false, make([]byte, pieceBytes)
	for err = conn.Send(question); err == nil; {
		_ = conn.SetReadDeadline(time.Now().Add(relaySilence))
		frame, err = conn.ReadFrame()
		switch {
		case err != nil:
		case len(frame) > 0 && frame[0] == frameEnded:
			return bk.takeEnding(ctx, frame[1:], begun)
		case len(frame) > 0 && frame[0] == frameMore:
			begun = true
			piece, unread := readPiece(file, buffer)
			if unread != nil {
				return api.Restored{}, bk.restoreProblem(ctx, o.Spec.Name, unread)
			}
			err = conn.Send(piece)
		}
	}
	if !begun {
		return api.Restored{}, unreachable(err)
	}
	return api.Restored{}, &api.Problem{Code: "outcome_unknown", Group: o.Spec.Name, Detail: fmt.Sprintf(
		"%s was making the group, and no longer answers (%v): lockstep group list shows whether it exists", to.Name, err)}
}

// readPiece returns the next bytes of a file, or none at its end.
func readPiece(file io.Reader, buffer []byte) ([]byte, error) {
	filled, began := 0, time.Now()
	for filled == 0 || filled < len(buffer) && time.Since(began) < pieceTime {
		n, err := file.Read(buffer[filled:])
		filled += n
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
	}
	return buffer[:filled], nil
}

func (bk *Manager) takeEnding(ctx context.Context, text []byte, begun bool) (api.Restored, error) {
	var e ending
	err := json.Unmarshal(text, &e)
	switch {
	case err != nil:
		return api.Restored{}, fmt.Errorf("read the answer of the node that made the group: %w", err)
	case e.Problem == nil:
		ctx, cancel := context.WithTimeout(ctx, timing.CatchUpWait)
		defer cancel()
		_ = bk.Catalog.CatchUp(ctx) // the group exists anyway, but the caller's next request should find it
		return e.Restored, nil
	case !begun:
		return api.Restored{}, notBegun{e.Problem}
	case e.Differs:
		return api.Restored{}, mismatch{e.Problem}
	}
	return e.Restored, e.Problem
}

// ServeStage stages a restore for another node. It decides for itself whether it may, and never passes the order on.
func (bk *Manager) ServeStage(_ uint64, conn *peer.Conn) {
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(timing.DefaultWait))
	frame, err := conn.ReadFrame()
	var o order
	if err != nil || json.Unmarshal(frame, &o) != nil {
		return
	}
	ctx, cancel := context.WithCancel(bk.Self.Ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	ended := make(chan ending, 1)
	if !bk.Self.GoUnlessStopping(func() { ended <- endingOf(bk.stageForPeer(ctx, o, &pieceReader{conn: conn})) }) {
		return
	}
	for {
		select {
		case e := <-ended:
			if text, err := json.Marshal(e); err == nil {
				_ = conn.Send(append([]byte{frameEnded}, text...)) // the asker notices if it is lost
			}
			return
		case <-time.After(busyEvery):
			if conn.Send([]byte{frameBusy}) != nil {
				return
			}
		}
	}
}

func (bk *Manager) stageForPeer(ctx context.Context, o order, file io.Reader) (api.Restored, error) {
	s, err := bk.prepare(ctx, o)
	if err != nil {
		return api.Restored{}, err
	}
	if err := bk.mayStage(ctx, s); err != nil {
		return api.Restored{}, err
	}
	return bk.build(ctx, s, file)
}

func endingOf(done api.Restored, err error) ending {
	if err == nil {
		return ending{Restored: done}
	}
	return ending{Restored: done, Problem: router.ProblemOf(err), Differs: errors.As(err, new(mismatch))}
}

// pieceReader reads a recording from the node that was asked.
type pieceReader struct {
	conn *peer.Conn
	rest []byte
	err  error // of all further reads
}

func (r *pieceReader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.next()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, r.err
}

func (r *pieceReader) next() (piece []byte, err error) {
	_ = r.conn.SetReadDeadline(time.Now().Add(pieceWait))
	if err = r.conn.Send([]byte{frameMore}); err == nil {
		piece, err = r.conn.ReadFrame()
	}
	if err != nil { // it is not wrapped, because a closed connection must not pass for the recording's end
		return nil, &api.Problem{Code: "unavailable", Detail: "the node that sent the recording is gone, and nothing was made: " + err.Error()}
	}
	if len(piece) == 0 {
		return nil, io.EOF
	}
	return piece, nil
}
