package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/engine/feed"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/replica"
)

// A feed with layouts lets a reader keep an exact copy of tables. It goes through the schemas one by
// one, so the reader never meets a name or a type that it hasn't been told of.

// layoutCursor is what such a feed has told its reader.
type layoutCursor struct {
	told   bool
	schema *program.Compiled // of the feed's position
	rules  *replica.Rules    // by which its tables were chosen
	// complete is a time before which the group has committed nothing that the feed lacks. confirmed is
	// the same for the replica, unless a position has reported it already.
	complete, confirmed time.Time
}

// position is a line without changes.
type position struct {
	Revision uint64         `json:"revision"`
	ID       string         `json:"id,omitempty"`
	Time     time.Time      `json:"time,omitzero"`
	Current  bool           `json:"current,omitempty"`
	Schema   []jsonNotice   `json:"schema,omitempty"`
	Layout   *client.Layout `json:"layout,omitempty"`
}

type jsonNotice struct{ schema.Notice }

func (n jsonNotice) MarshalJSON() ([]byte, error) { return n.AppendJSON(nil), nil }

// confirm asks a majority, because an isolated replica would look like an idle group.
func (f *changeFeed) confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, feedFreshWait)
	defer cancel()
	asked := f.exporter.Self.Clock.Now()
	if err := f.replica.CatchUp(ctx); err != nil {
		return &api.Problem{Code: "behind", Group: f.replica.Group, Detail: "this node's copy can't confirm that it is up to date: ask another node"}
	}
	f.layout.confirmed, f.lastRefresh = asked, time.Time{}
	return nil
}

// collectWithLayout buffers the next events, up to the next schema change.
func (f *changeFeed) collectWithLayout(v *replica.View) error {
	l, from := &f.layout, f.at
	then, until, err := v.SchemaAt(f.at, l.schema, f.replica.Env)
	if err != nil {
		return err
	}
	begun := len(f.buf)
	if l.schema = then; !l.told || l.rules != f.filter.rules {
		if err := f.appendLayout(position{Revision: f.at}, v); err != nil {
			return err
		}
	}
	change, full := position{Revision: until, ID: fmt.Sprint("schema:", until)}, false
	var notices []schema.Notice
	err = v.Follow(f.at, nil, func(e *feed.Event) bool {
		if until != 0 && e.Revision >= until {
			if e.Revision == until {
				notices = e.Notices
			}
			return false
		}
		if f.nameAsThen(e); len(e.Changes) > 0 {
			f.buf = append(e.AppendJSON(f.buf), '\n')
		}
		f.at, full = e.Revision, len(f.buf) > feedPiece
		l.complete = later(l.complete, time.UnixMilli(e.TimeMillis))
		return !full
	})
	switch {
	case err != nil && (v.Compiled() != nil || !errors.Is(err, engine.ErrNoFeed)): // a new group has no feed yet, and no rows
		f.buf, f.at = f.buf[:begun], from
		return err
	case full:
	case until != 0:
		if l.schema, _, err = v.SchemaAt(until, nil, f.replica.Env); err != nil {
			return err
		}
		for _, n := range notices {
			if t := l.schema.TableByID(n.Number); n.Table != "" && t != nil && f.shows(t.ID) {
				n.Table = t.Name
				change.Schema = append(change.Schema, jsonNotice{n})
			}
		}
		if err := f.appendLayout(change, v); err != nil {
			return err
		}
		f.at = until
	default:
		f.at = max(f.at, v.Revision())
	}
	current := f.at >= v.Revision()
	if len(f.buf) == begun && f.at == from && l.confirmed.IsZero() {
		return nil
	}
	if current {
		l.complete, l.confirmed = later(l.complete, l.confirmed), time.Time{}
	}
	f.appendLine(position{Revision: f.at, Time: l.complete.UTC().Truncate(time.Millisecond), Current: current})
	return nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// shows reports whether the reader may see a table, which may have been dropped since.
func (f *changeFeed) shows(table uint32) bool {
	return f.filter.everything || f.filter.followed.tables[table]
}

// nameAsThen keeps only the changes that the reader may see, with the names of their time.
func (f *changeFeed) nameAsThen(e *feed.Event) {
	e.Messages = nil
	e.Changes = slices.DeleteFunc(e.Changes, func(c feed.RowChange) bool {
		return f.layout.schema == nil || f.layout.schema.TableByID(c.Number) == nil || !f.shows(c.Number)
	})
	for i := range e.Changes {
		c := &e.Changes[i]
		c.Table, c.RenamedFrom = f.layout.schema.TableByID(c.Number).Name, ""
		if !f.filter.seesDropped {
			c.HideDropped()
		}
	}
}

func (f *changeFeed) appendLayout(line position, v *replica.View) error {
	line.Layout = &client.Layout{History: fmt.Sprint(f.exporter.Dir.Cluster(), "-", f.replica.Shard), Tables: []client.TableLayout{}}
	if then := f.layout.schema; then != nil {
		hidden, err := f.hiddenColumns(v)
		if err != nil {
			return err
		}
		for _, t := range then.Tables {
			if f.shows(t.ID) {
				line.Layout.Tables = append(line.Layout.Tables, describeTable(t, hidden[t]))
			} else if v.Compiled().TableByID(t.ID) != nil {
				line.Layout.Withheld = append(line.Layout.Withheld, t.ID)
			}
		}
	}
	if f.o.Now {
		line.Layout.Primaries = primaryStarts(f.replica.State.Tasks().List)
	}
	f.layout.told, f.layout.rules = true, f.filter.rules
	f.appendLine(line)
	return nil
}

// hiddenColumns returns the columns of the feed's position that this reader doesn't learn of. One that
// lives on stays even if its values are hidden. A mirror would otherwise drop it, with its indexes and grants.
func (f *changeFeed) hiddenColumns(v *replica.View) (map[*schema.Table][]int, error) {
	if f.filter.seesDropped {
		return nil, nil
	}
	return v.EndedSince(f.layout.schema)
}

func primaryStarts(tasks []engine.Task) (starts []client.PrimaryStart) {
	for _, t := range tasks {
		for _, a := range append(slices.Clip(t.History), t.Assignment) {
			if a.NextRevision != 0 {
				starts = append(starts, client.PrimaryStart{Since: time.UnixMilli(a.SinceMillis).UTC(), Revision: a.NextRevision})
			}
		}
	}
	if len(starts) == engine.AssignmentsKept {
		starts[0].Revision = 0
	}
	return starts
}

func (f *changeFeed) appendLine(line position) {
	text, _ := json.Marshal(line) // it has only types that always encode
	f.buf = append(append(f.buf, text...), '\n')
}

func describeTable(t *schema.Table, hidden []int) client.TableLayout {
	d := client.TableLayout{ID: t.ID, Name: t.Name, RenamedFrom: t.RenamedFrom}
	for i := range t.Columns {
		if slices.Contains(hidden, i) {
			continue
		}
		c := &t.Columns[i]
		column := client.ColumnLayout{ID: c.ID, Name: c.Name, RenamedFrom: c.RenamedFrom, Type: c.Type.Kind.String(), Scale: c.Scale, Optional: c.Optional}
		if !c.Fill.IsNull() {
			column.Fill = value.AppendJSON(nil, c.Fill)
		}
		d.Columns = append(d.Columns, column)
	}
	for _, at := range t.Key {
		d.Key = append(d.Key, t.Columns[at].ID)
	}
	if t.Expiry != nil && !slices.Contains(hidden, t.Expiry.Columns[0]) {
		d.Expires = t.Columns[t.Expiry.Columns[0]].ID
	}
	return d
}
