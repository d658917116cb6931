package supervisor

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/policy/history"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/chronicle"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

const (
	// historyEvery is how often a leader samples its groups.
	historyEvery = time.Second
	// historyOverlap is how far back a new leader records assignments, in case the previous
	// leader missed them.
	historyOverlap = time.Minute
	// historyBytes limits a node's history of one group: several days for a small cluster.
	historyBytes = 16 << 20
	// historyWait limits the wait for another node's history.
	historyWait = 5 * time.Second
)

// historyDir is the directory, inside the data directory, for the history of groups.
const historyDir = "history"

// historyWriters has the writers by group. Only HistoryLoop uses them.
type historyWriters map[string]*historyWriter

// historyWriter records one group while this node leads it.
type historyWriter struct {
	shard    uint64
	recorder *history.Recorder
	file     *chronicle.File
	sampled  time.Time // the time of the last sample
	broken   bool      // the last append failed, and the failure was logged
}

// HistoryLoop records the status and assignments of the groups that this node leads, until it
// stops. The leader records them because the policies use its view.
func (sup *Supervisor) HistoryLoop() {
	led := historyWriters{}
	tick := time.NewTicker(historyEvery)
	defer tick.Stop()
	swept := uint64(0)
	for {
		select {
		case <-tick.C:
		case <-sup.Self.Ctx.Done():
			for _, c := range led {
				_ = c.file.Close()
			}
			return
		}
		for _, c := range sup.Replicas.All() {
			if c.Group != catalog.SystemGroup && c.Log != nil && c.Log.IsLeader() {
				sup.recordHistory(led, c)
			} else if x := led[c.Group]; x != nil {
				_ = x.file.Close()
				delete(led, c.Group)
			}
		}
		if cat := sup.Catalog.Current(); cat.Revision != swept {
			swept = cat.Revision
			sup.sweepHistory(cat, led)
		}
	}
}

// recordHistory appends the changes of one group.
func (sup *Supervisor) recordHistory(led historyWriters, c *replica.Replica) {
	x := led[c.Group]
	if x == nil || x.shard != c.Shard {
		x = &historyWriter{shard: c.Shard, file: chronicle.New(sup.historyPath(c.Shard), historyBytes)}
		led[c.Group] = x
	}
	in, err := sup.Placer.TaskInput(c.Group, policy.TaskPrimary)
	if err != nil {
		return // the group is not in the local catalog
	}
	if x.recorder != nil && x.file.Full() {
		if err = x.file.Turn(); err == nil {
			x.recorder = nil // each file starts with a full record
		}
	}
	if x.recorder == nil {
		x.recorder = history.NewRecorder(c.Group)
	}
	var lines []byte
	if err == nil {
		lines, err = x.lines(&in, sup.Catalog.Current(), c)
	}
	if err == nil && len(lines) > 0 {
		err = x.file.Append(lines)
	}
	if err != nil {
		x.recorder = nil // start with a full record after the gap
		if !x.broken {
			sup.Self.Log.Warn("could not record the status of a group; retrying", "group", c.Group, "error", err)
		}
	}
	x.broken = err != nil
}

// lines returns the encoded records to append.
func (x *historyWriter) lines(in *policy.Input, cat *catalog.Catalog, c *replica.Replica) (out []byte, err error) {
	records := x.recorder.Status(in.Now, in.Group.Labels, in.Candidates)
	from := x.sampled
	if from.IsZero() {
		from = in.Now.Add(-historyOverlap) // the previous leader may have missed its last assignments
	}
	for _, t := range c.State.Tasks().List {
		for _, a := range t.History { // assignments that were replaced since the last sample
			if at := time.UnixMilli(a.SinceMillis).UTC(); at.After(from) {
				passed := engine.Task{Name: t.Name, Assignment: a}
				rec := x.assigned(in.Now, cat, &passed)
				rec.At = at
				records = append(records, x.recorder.Assigned(rec)...)
			}
		}
		rec := x.assigned(in.Now, cat, &t)
		if _, defined := cat.TaskOf(cat.GroupOf(x.shard), rec.Task); t.Holder == 0 && !defined && !tasks.BuiltIn(rec.Task) {
			rec.Epoch, rec.Why = 0, catalog.TaskDeleted
		}
		records = append(records, x.recorder.Assigned(rec)...)
	}
	x.sampled = in.Now
	for i := range records {
		if out, err = records[i].Append(out); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// assigned returns the record of a slot's holder. An assignment made since the last sample keeps
// its own time.
func (x *historyWriter) assigned(now time.Time, cat *catalog.Catalog, t *engine.Task) history.Record {
	rec := history.Record{At: now, Task: tasks.SlotOf(t.Name), Epoch: t.Epoch, Cause: policy.Cause(t.Reason.String()), Why: t.Text}
	if _, number, several := strings.Cut(t.Name, "#"); several {
		slot, _ := strconv.Atoi(number)
		rec.Slot = max(slot-1, 0)
	}
	if t.Holder != 0 {
		rec.Holder = cat.NodeName(txlog.NodeID(t.Holder))
	}
	if at := time.UnixMilli(t.SinceMillis).UTC(); !x.sampled.IsZero() && at.After(x.sampled) && at.Before(now) {
		rec.At = at
	}
	if row, ok := cat.TaskOf(cat.GroupOf(x.shard), rec.Task); ok {
		rec.Labels = row.Definition.Labels
	}
	return rec
}

func (sup *Supervisor) historyPath(shard uint64) string {
	return filepath.Join(sup.Dir.Path, historyDir, strconv.FormatUint(shard, 10)+".ndjson")
}

// sweepHistory removes the history of deleted groups.
func (sup *Supervisor) sweepHistory(cat *catalog.Catalog, led historyWriters) {
	list, err := os.ReadDir(filepath.Join(sup.Dir.Path, historyDir))
	if err != nil || cat.Version == 0 {
		return // no history exists, or the catalog has not been read yet
	}
	for _, e := range list {
		text, _, _ := strings.Cut(e.Name(), ".")
		shard, err := strconv.ParseUint(text, 10, 64)
		if err != nil || cat.GroupOf(shard) != "" || slices.ContainsFunc(sup.Replicas.All(), func(c *replica.Replica) bool { return c.Shard == shard }) {
			continue
		}
		for name, x := range led {
			if x.shard == shard {
				_ = x.file.Close()
				delete(led, name)
			}
		}
		if err := chronicle.Remove(sup.historyPath(shard)); err != nil {
			sup.Self.Log.Warn("could not remove the history of a deleted group", "error", err)
		}
	}
}

// ownHistory returns the local history of a group. It starts early enough before since to include a
// full record.
func (sup *Supervisor) ownHistory(group string, since time.Time) (string, error) {
	g, ok := sup.Catalog.Current().Group(group)
	if !ok {
		return "", nil
	}
	text, err := chronicle.Read(sup.historyPath(g.Shard))
	if err != nil || since.IsZero() {
		return string(text), err
	}
	from := since.Add(-2 * history.Whole).UTC().Format(time.RFC3339)
	for rest := text; len(rest) > 0; {
		line, more, _ := bytes.Cut(rest, []byte("\n"))
		if at, ok := bytes.CutPrefix(line, []byte(`{"at":"`)); ok && string(at[:min(len(from)-1, len(at))]) >= from[:len(from)-1] {
			return string(rest), nil
		}
		rest = more
	}
	return "", nil
}

// History returns a group's status and assignments since a time. It merges the parts that the nodes
// recorded while they led the group. missing lists the nodes that did not answer.
func (sup *Supervisor) History(ctx context.Context, group string, since time.Time) (lines []byte, missing []string, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	var all bytes.Buffer
	take := func(node, part string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			missing = append(missing, node)
			return
		}
		all.WriteString(part)
	}
	var from uint64
	if !since.IsZero() {
		from = uint64(max(since.UnixMilli(), 0))
	}
	for _, row := range sup.Catalog.Current().Nodes {
		if row.ID == sup.Self.ID {
			part, err := sup.ownHistory(group, since)
			take(row.Name, part, err)
			continue
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, historyWait)
			defer cancel()
			var part string
			err := sup.Remote.AskNode(ctx, row.ID, remote.Question{Op: "history", Group: group, After: &from}, &part)
			take(row.Name, part, err)
		})
	}
	asking.Wait()
	slices.Sort(missing)
	rec, err := history.Read(&all)
	if err != nil {
		return nil, missing, &api.Problem{Code: "internal", Group: group, Detail: "the history can't be read: " + err.Error()}
	}
	records := rec.Records
	if !since.IsZero() {
		records = rec.Since(since)
	}
	for i := range records {
		if lines, err = records[i].Append(lines); err != nil {
			return nil, missing, err
		}
	}
	return lines, missing, nil
}

// AnswerHistory returns the local history to another node.
func (sup *Supervisor) AnswerHistory(q remote.Question) (string, error) {
	if q.After == nil {
		return "", errors.New("the time is missing")
	}
	var since time.Time
	if *q.After > 0 {
		since = time.UnixMilli(int64(*q.After))
	}
	return sup.ownHistory(q.Group, since)
}
