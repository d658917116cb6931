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
	"lockstep/engine/feed"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
)

const (
	// feedPiece is about how many bytes are written at a time.
	feedPiece = 256 << 10
	// feedPause is the pause before waiting for changes, so that a busy group's changes go out in
	// batches.
	feedPause = 5 * time.Millisecond
	// feedSilence is the longest time without output.
	feedSilence = 10 * time.Second
	// feedRefresh is how often an idle feed checks its reader's access.
	feedRefresh = time.Second
	// feedFreshWait limits the wait for a replica that doesn't know the requested revision or table.
	feedFreshWait = 5 * time.Second
)

// Changes opens a group's change feed from the local replica, or else from another node.
func (ex *Exporter) Changes(ctx context.Context, group string, o api.ChangesOptions) (api.Recording, error) {
	if group == catalog.SystemGroup {
		return nil, api.UnknownGroup(group)
	}
	if o.Layout && ex.Catalog.Current().Format < engine.FormatGuards {
		return nil, &api.Problem{Code: "invalid", Group: group, Detail: upgrade.Refusal("layout: this needs", engine.FormatGuards)}
	}
	if c := ex.Replicas.Serving(group); c != nil {
		return ex.openFeed(ctx, c, o)
	}
	if err := replica.CheckTopicFormat(ex.Catalog.Current().Format); err != nil && o.Topic != nil {
		return nil, err // an older node would answer with changes
	}
	return ex.relayed(ctx, service.Changes, exportQuestion{Group: group, Changes: &o})
}

// changesForPeer opens the local replica's feed for another node.
func (ex *Exporter) changesForPeer(ctx context.Context, q exportQuestion) (api.Recording, error) {
	c := ex.Replicas.Serving(q.Group)
	if c == nil || q.Group == catalog.SystemGroup || q.Changes == nil {
		return nil, &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	return ex.openFeed(ctx, c, *q.Changes)
}

// changeFeed is one client's feed. It holds no snapshot between two pieces, so a slow client costs
// the group nothing.
type changeFeed struct {
	exporter    *Exporter
	replica     *replica.Replica
	o           api.ChangesOptions
	filter      *feedFilter
	cursor      *topicCursor      // nil unless the feed shows a topic
	at          uint64            // events up to this revision were collected or filtered out
	passed      *program.Compiled // the last schema whose version at has reached
	layout      layoutCursor      // only with o.Layout
	lastRefresh time.Time
	buf         []byte
	lastWrite   time.Time
	close       sync.Once
}

func (ex *Exporter) openFeed(ctx context.Context, c *replica.Replica, o api.ChangesOptions) (*changeFeed, error) {
	filter, err := newFeedFilter(c.Env, &o)
	if err != nil {
		return nil, err
	}
	select {
	case ex.feeds <- struct{}{}:
	default:
		return nil, &api.Problem{Code: "overloaded", Group: c.Group, Detail: fmt.Sprintf("this node serves %d change feeds already: ask another node", cap(ex.feeds))}
	}
	f := &changeFeed{exporter: ex, replica: c, o: o, filter: filter}
	if err := f.begin(ctx); err != nil { // report errors before the first byte
		f.Close()
		return nil, f.problem(err)
	}
	return f, nil
}

// begin catches up and collects the first events. An isolated replica serves what it has. But it
// doesn't reject an unknown revision or table, because the group may have it.
func (f *changeFeed) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, feedFreshWait)
	defer cancel()
	if f.o.Layout {
		if err := f.confirm(ctx); err != nil {
			return err
		}
		return f.start()
	}
	soon, cancelSoon := context.WithTimeout(ctx, exportFreshWait)
	defer cancelSoon()
	current := f.replica.CatchUp(soon) == nil
	err := f.start()
	var p *api.Problem
	if current || !errors.As(err, &p) || !slices.Contains(staleCodes, p.Code) {
		return err
	}
	if err := f.replica.CatchUp(ctx); err != nil {
		return err
	}
	return f.start()
}

// staleCodes are the codes that an outdated replica may return by mistake.
var staleCodes = []string{"unknown_revision", program.CodeUnknownTable, topic.CodeUnknownTopic, program.CodeInvalid, access.Code}

func (f *changeFeed) start() error {
	at := f.replica.State.Position().Revision
	if f.at = f.o.From; f.o.Now {
		f.at = at
	}
	if f.at > at {
		return api.UnknownRevision("from", f.at, at)
	}
	return f.collect()
}

// Close releases the feed's slot.
func (f *changeFeed) Close() { f.close.Do(func() { <-f.exporter.feeds }) }

// problem converts an error for the client.
func (f *changeFeed) problem(err error) error {
	var compacted *engine.CompactedError
	switch {
	case errors.As(err, &compacted):
		return &api.Problem{Code: "compacted", Group: f.replica.Group, Revision: compacted.Earliest,
			Detail: fmt.Sprintf("%v: read the current rows, then begin there with from=%d", err, compacted.Earliest)}
	case errors.Is(err, engine.ErrNeverHad):
		p := api.UnknownRevision("from", f.at, f.replica.State.Position().Revision)
		p.Group = f.replica.Group
		return p
	case errors.Is(err, replica.ErrStalled):
		return &api.Problem{Code: "unavailable", Group: f.replica.Group, Detail: err.Error() + ": ask another node"}
	case errors.Is(err, engine.ErrNoFeed):
		return &api.Problem{Code: "unavailable", Group: f.replica.Group, Detail: err.Error() + "; it begins an hour after the last such node was upgraded"}
	}
	return exportProblem(f.replica.Group, err)
}

// Write streams events. It ends cleanly when the node stops, and clients resume at another node.
func (f *changeFeed) Write(ctx context.Context, w io.Writer) error {
	if f.o.Now && f.o.Follow && f.o.Topic == nil && len(f.buf) == 0 {
		f.buf = f.appendPosition(f.buf) // without it, a client that reconnects would skip to the new present
	}
	if f.o.Events {
		f.buf = append([]byte("retry: 1000\n\n"), f.buf...)
	}
	for f.lastWrite = time.Now(); ; {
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

// next collects new events or waits for them. It returns false at the end of the feed.
func (f *changeFeed) next(ctx context.Context) (more bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	if f.cursor != nil && f.cursor.next >= f.cursor.end {
		return false, nil
	}
	before := f.at
	if err := f.collect(); err != nil {
		return false, err
	}
	switch {
	case len(f.buf) > 0 || f.at > before:
		return true, nil
	case !f.o.Follow && f.o.Layout:
		return false, nil
	case !f.o.Follow:
		f.buf = f.appendPosition(f.buf)
		return false, nil
	case f.exporter.Self.Draining.Load():
		return false, nil
	}
	return true, f.wait(ctx)
}

// send writes the collected events. An idle feed sends a keep-alive, so that both sides notice a
// dead connection.
func (f *changeFeed) send(w io.Writer) error {
	if len(f.buf) == 0 {
		if time.Since(f.lastWrite) < feedSilence {
			return nil
		}
		f.buf = f.appendPosition(f.buf)
	}
	_, err := w.Write(f.buf)
	f.buf, f.lastWrite = f.buf[:0], time.Now()
	return err
}

// wait waits for a new revision, but at most one round.
func (f *changeFeed) wait(ctx context.Context) error {
	process.Sleep(ctx, feedPause)
	round, cancel := context.WithTimeout(ctx, exportRound)
	defer cancel()
	if err := f.replica.State.WaitRevision(round, f.at+1); errors.Is(err, partition.ErrClosed) {
		return err
	}
	if f.o.Layout && ctx.Err() == nil && time.Since(f.lastWrite) >= feedRefresh {
		return f.confirm(ctx)
	}
	return context.Cause(ctx)
}

// collect buffers the next events, up to about feedPiece bytes.
func (f *changeFeed) collect() error {
	if f.replica.State.Position().Revision <= f.at && time.Since(f.lastRefresh) < feedRefresh {
		return nil
	}
	v, err := f.replica.View(f.o.Who)
	if err != nil {
		return err
	}
	defer v.Close()
	shown := v.(*replica.View)
	if err := shown.CheckHolder(); err != nil {
		return err
	}
	if f.o.Topic != nil {
		if err := f.collectMessages(shown); err != nil {
			return api.TopicError(err)
		}
		f.lastRefresh = time.Now()
		return nil
	}
	if err := f.filter.refresh(shown); err != nil {
		return err
	}
	f.lastRefresh = time.Now()
	if f.o.Layout {
		return f.collectWithLayout(shown)
	}
	if f.filter.unannounced && (f.o.Events || f.o.Follow) {
		f.buf = f.appendPosition(f.buf)
	}
	full, failed := false, error(nil)
	err = shown.Follow(f.at, f.passed, func(e *feed.Event) bool {
		wanted, err := f.filter.apply(e)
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
	if c := shown.Compiled(); c != nil && f.at >= c.Version {
		f.passed = c
	}
	return err
}

func (f *changeFeed) appendEvent(dst []byte, e *feed.Event) []byte {
	if !f.o.Events {
		return append(f.appendShown(e.AppendJSON(dst)), '\n')
	}
	dst = strconv.AppendUint(append(dst, "id: "...), e.Revision, 10)
	return append(e.AppendJSON(append(dst, "\ndata: "...)), "\n\n"...)
}

// appendPosition appends the feed's position, so that a client can resume there instead of at its
// last matching event.
func (f *changeFeed) appendPosition(dst []byte) []byte {
	switch {
	case !f.o.Events:
		return append(f.appendShown(fmt.Appendf(dst, `{"revision":%d}`, f.at)), '\n')
	case f.filter.unannounced: // a comment, because readers treat everything else as an event
		dst = f.appendShown(fmt.Appendf(dst, `: {"revision":%d}`, f.at))
	default:
		dst = append(dst, ": nothing new"...)
	}
	return fmt.Appendf(dst, "\nid: %d\n\n", f.at)
}

// appendShown adds to a document the tables that an unfiltered feed shows, and the files that any feed lacks,
// if they have changed. So a reader with limited access learns what its feed covers.
func (f *changeFeed) appendShown(dst []byte) []byte {
	if !f.filter.unannounced {
		return dst
	}
	f.filter.unannounced = false
	dst = dst[:len(dst)-1]
	if f.filter.all {
		names, _ := json.Marshal(append([]string{}, slices.Sorted(maps.Keys(f.filter.shown))...)) // strings always encode
		dst = fmt.Appendf(dst, `,"tables":%s,"messages":%t`, names, f.filter.messages)
	}
	if lacks := f.filter.lacks(); lacks != "" {
		dst = fmt.Appendf(dst, `,"lacks":[%q]`, lacks)
	}
	return append(dst, '}')
}

// appendProblem ends a feed whose reader fell behind the retention or lost access. The problem has
// the feed's position, unless it already names a revision.
func (f *changeFeed) appendProblem(dst []byte, err error) []byte {
	var p *api.Problem
	if !errors.As(f.problem(err), &p) {
		return dst
	}
	final := *p
	if final.Group = f.replica.Group; final.Revision == 0 {
		final.Revision = f.at
	}
	if !f.o.Events {
		return append(append(dst, final.Document()...), '\n')
	}
	dst = fmt.Appendf(dst, "id: %d\nevent: problem\ndata: ", f.at)
	return append(append(dst, final.Document()...), "\n\n"...)
}
