package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
)

// Changes begins a group's change feed, of this node's copy or, where it has none, of
// another's.
func (ex *Exporter) Changes(ctx context.Context, group string, o router.ChangesOptions) (router.Recording, error) {
	if group == catalog.SystemGroup {
		return nil, &router.Problem{Code: "unknown_group", Group: group, Detail: fmt.Sprintf("there is no group %q", group)}
	}
	if c := ex.Replicas.Serving(group); c != nil {
		return ex.ownChanges(ctx, c, o)
	}
	return ex.relayed(ctx, service.Changes, exportQuestion{Group: group, Changes: &o})
}

// changesHere begins the feed of this node's own copy, for another node.
func (ex *Exporter) changesHere(ctx context.Context, q exportQuestion) (router.Recording, error) {
	c := ex.Replicas.Serving(q.Group)
	if c == nil || q.Group == catalog.SystemGroup || q.Changes == nil {
		return nil, &router.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	return ex.ownChanges(ctx, c, *q.Changes)
}

// changeFeed is a feed that one client reads. Between two pieces it holds nothing of the
// group, however slow the client is.
type changeFeed struct {
	node   *Exporter
	copy   *replica.Replica
	o      router.ChangesOptions
	keep   *feedFilter
	at     uint64 // everything up to this revision was told, or is not wanted
	looked time.Time
	buf    []byte
	told   time.Time
	close  sync.Once
}

func (ex *Exporter) ownChanges(ctx context.Context, c *replica.Replica, o router.ChangesOptions) (*changeFeed, error) {
	keep, err := newFeedFilter(c.Env, &o)
	if err != nil {
		return nil, err
	}
	select {
	case ex.feeds <- struct{}{}:
	default:
		return nil, &router.Problem{Code: "overloaded", Group: c.Group, Detail: fmt.Sprintf("this node serves %d change feeds already: ask another node", cap(ex.feeds))}
	}
	f := &changeFeed{node: ex, copy: c, o: o, keep: keep}
	if err := f.begin(ctx); err != nil { // what is wrong is told before the first byte
		f.Close()
		return nil, f.problem(err)
	}
	return f, nil
}

// begin finds the first events in all that was acknowledged before. A copy that is cut off
// tells what it has; but what it does not know, such as a later revision or a new table, it
// does not refuse, for the group may have it.
func (f *changeFeed) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, feedFreshWait)
	defer cancel()
	soon, cancelSoon := context.WithTimeout(ctx, exportFreshWait)
	defer cancelSoon()
	current := f.copy.CatchUp(soon) == nil
	err := f.start()
	var p *router.Problem
	if current || !errors.As(err, &p) || !slices.Contains(notHere, p.Code) {
		return err
	}
	if err := f.copy.CatchUp(ctx); err != nil {
		return err
	}
	return f.start()
}

// notHere are codes of refusals that a copy which is behind gives wrongly.
var notHere = []string{"unknown_revision", program.CodeUnknownTable, program.CodeInvalid, access.Code}

func (f *changeFeed) start() error {
	at := f.copy.State.Position().Revision
	if f.at = f.o.From; f.o.Now {
		f.at = at
	}
	if f.at > at {
		return router.UnknownRevision("from", f.at, at)
	}
	return f.collect()
}

// Close gives the place among the node's feeds back.
func (f *changeFeed) Close() { f.close.Do(func() { <-f.node.feeds }) }

// problem is what a client is told of an error.
func (f *changeFeed) problem(err error) error {
	var compacted *engine.CompactedError
	switch {
	case errors.As(err, &compacted):
		return &router.Problem{Code: "compacted", Group: f.copy.Group, Revision: compacted.Earliest,
			Detail: fmt.Sprintf("%v: begin there, with from=%d, after reading the rows as they are by then", err, compacted.Earliest)}
	case errors.Is(err, engine.ErrNeverHad):
		p := router.UnknownRevision("from", f.at, f.copy.State.Position().Revision)
		p.Group = f.copy.Group
		return p
	case errors.Is(err, replica.ErrStalled):
		return &router.Problem{Code: "unavailable", Group: f.copy.Group, Detail: err.Error() + ": ask another node"}
	case errors.Is(err, engine.ErrNoFeed):
		return &router.Problem{Code: "unavailable", Group: f.copy.Group, Detail: err.Error() + "; it begins an hour after the last such node was upgraded"}
	}
	return exportProblem(f.copy.Group, err)
}

// Write writes events while they come. It ends with the node in good order: clients come
// back to another one, and say what they have.
func (f *changeFeed) Write(ctx context.Context, w io.Writer) error {
	if f.o.Events {
		f.buf = append([]byte("retry: 1000\n\n"), f.buf...)
	}
	for f.told = time.Now(); ; {
		if err := f.send(w); err != nil {
			return err
		}
		more, err := f.next(ctx)
		if err != nil {
			f.buf = f.appendProblem(f.buf, err)
			return errors.Join(err, f.send(w))
		}
		if !more {
			return f.send(w)
		}
	}
}

// next collects what is new, or waits for it; false: the feed is over.
func (f *changeFeed) next(ctx context.Context) (more bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	before := f.at
	if err := f.collect(); err != nil {
		return false, err
	}
	switch {
	case len(f.buf) > 0 || f.at > before:
		return true, nil
	case !f.o.Follow:
		f.buf = f.appendReached(f.buf)
		return false, nil
	case f.node.Self.Draining.Load():
		return false, nil
	}
	return true, f.wait(ctx)
}

// send writes what was collected, or that there is nothing, so that both sides find out
// whether the other is there.
func (f *changeFeed) send(w io.Writer) error {
	if len(f.buf) == 0 {
		if time.Since(f.told) < feedSilence {
			return nil
		}
		f.buf = f.appendReached(f.buf)
	}
	_, err := w.Write(f.buf)
	f.buf, f.told = f.buf[:0], time.Now()
	return err
}

// wait waits for something new, or until something has to be written.
func (f *changeFeed) wait(ctx context.Context) error {
	process.Sleep(ctx, feedPause)
	round, cancel := context.WithTimeout(ctx, exportRound)
	defer cancel()
	if err := f.copy.State.WaitRevision(round, f.at+1); errors.Is(err, partition.ErrClosed) {
		return err
	}
	return context.Cause(ctx)
}

// collect takes the next events, up to a piece.
func (f *changeFeed) collect() error {
	if f.copy.State.Position().Revision <= f.at && time.Since(f.looked) < feedLook {
		return nil
	}
	v, err := f.copy.View(f.o.Who)
	if err != nil {
		return err
	}
	defer v.Close()
	shown := v.(*replica.View)
	if err := f.keep.look(shown); err != nil {
		return err
	}
	f.looked = time.Now()
	if f.keep.untold && (f.o.Events || f.o.Follow) {
		f.buf = f.appendReached(f.buf)
	}
	full, failed := false, error(nil)
	err = shown.Events(f.at, func(e *engine.Event) bool {
		wanted, err := f.keep.apply(e)
		if err != nil {
			failed = err
			return false
		}
		if wanted {
			f.buf = f.appendEvent(f.buf, e)
		}
		f.at = e.Revision
		full = len(f.buf) > feedPiece
		return !full
	})
	if err == nil {
		err = failed
	}
	if err == nil && !full {
		f.at = max(f.at, shown.Revision())
	}
	return err
}

func (f *changeFeed) appendEvent(dst []byte, e *engine.Event) []byte {
	if !f.o.Events {
		return append(f.appendShown(e.AppendJSON(dst)), '\n')
	}
	dst = strconv.AppendUint(append(dst, "id: "...), e.Revision, 10)
	return append(e.AppendJSON(append(dst, "\ndata: "...)), "\n\n"...)
}

// appendReached says up to where everything was told: a client that comes back need not
// begin at the last thing that it wanted to know.
func (f *changeFeed) appendReached(dst []byte) []byte {
	switch {
	case !f.o.Events:
		return append(f.appendShown(fmt.Appendf(dst, `{"revision":%d}`, f.at)), '\n')
	case f.keep.untold: // a comment, for readers take everything else for an event
		dst = f.appendShown(fmt.Appendf(dst, `: {"revision":%d}`, f.at))
	default:
		dst = append(dst, ": nothing new"...)
	}
	return fmt.Appendf(dst, "\nid: %d\n\n", f.at)
}

// appendShown adds to a document, where that is news, what a feed of everything shows. A
// reader of some tables learns so that there are others.
func (f *changeFeed) appendShown(dst []byte) []byte {
	if !f.keep.untold {
		return dst
	}
	f.keep.untold = false
	names, err := json.Marshal(slices.Sorted(maps.Keys(f.keep.shown)))
	if err != nil {
		return dst // texts can always be written
	}
	dst = append(append(dst[:len(dst)-1], `,"tables":`...), names...)
	return append(strconv.AppendBool(append(dst, `,"messages":`...), f.keep.messages), '}')
}

// appendProblem ends a feed that can't go on: its reader was slower than what is kept, or
// may no longer read it. The problem says up to where everything was told, unless it names
// another revision.
func (f *changeFeed) appendProblem(dst []byte, err error) []byte {
	var p *router.Problem
	if !errors.As(f.problem(err), &p) {
		return dst
	}
	told := *p
	if told.Group = f.copy.Group; told.Revision == 0 {
		told.Revision = f.at
	}
	if !f.o.Events {
		return append(append(dst, told.Document()...), '\n')
	}
	dst = fmt.Appendf(dst, "id: %d\nevent: problem\ndata: ", f.at)
	return append(append(dst, told.Document()...), "\n\n"...)
}
