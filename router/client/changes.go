package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// ChangesOptions select a part of a group's change feed.
type ChangesOptions struct {
	// From is a revision. The feed begins after it. To continue later, store the revision of the
	// last event that was processed.
	From uint64
	// Now begins with future changes and ignores From.
	Now bool
	// Once ends the feed after the existing events.
	Once bool
	// Tables and Topics select changes and messages. Where is an expression over table, op, key,
	// old and new that selects changes.
	Tables, Topics []string
	Where          string
	// Layout is for programs that keep a copy of tables. The first event has their Layout, and so has
	// that of each schema change. Changes use the names of the last Layout. Events without an ID mark
	// the position, at least every few seconds. It needs format 7, and excludes the filters.
	Layout bool
	// OnShown, if set, receives what a feed without Tables and Topics includes, at the beginning
	// and whenever it changes: the tables of which the caller may read every row, and whether
	// messages are included. It must not block.
	OnShown func(tables []string, messages bool)
	// OnLacks, if set, learns that the caller's rights remove some of the feed's messages: "$files" for all
	// about files, or "$tasks/" for those about that folder. It is called again if the feed comes to lack
	// others. It must not block.
	OnLacks func(what []string)
}

// Event has the effects of a committed transaction, or those of a schema change.
type Event struct {
	Revision uint64      `json:"revision"`
	ID       string      `json:"id"`
	Time     time.Time   `json:"time"`
	Changes  []RowChange `json:"changes"`
	Emitted  []Message   `json:"emitted"`
	// Schema lists what a schema change did to the tables and topics of the feed. The rows that it
	// affects have no changes, so a copy of them is out of date.
	Schema []SchemaNotice `json:"schema,omitempty"`

	// Layout and Current come only with ChangesOptions.Layout. Current means that the server has no
	// later event yet.
	Layout  *Layout `json:"layout,omitempty"`
	Current bool    `json:"current,omitempty"`

	raw json.RawMessage
}

// Raw returns the document as it was received.
func (e *Event) Raw() json.RawMessage { return e.raw }

// RowChange is a transaction's change of a row.
type RowChange struct {
	Table string          `json:"table"`
	Op    string          `json:"op"` // insert, update or delete
	Key   json.RawMessage `json:"key"`
	Old   json.RawMessage `json:"old,omitempty"`
	New   json.RawMessage `json:"new,omitempty"`

	RenamedFrom string `json:"renamed_from,omitempty"` // the table's old name, while that works
}

// SchemaNotice is what a schema change did to a table, to one of its columns, or to a topic.
type SchemaNotice struct {
	Op     string `json:"op"` // dropped, created (again), restored or converted
	Table  string `json:"table,omitempty"`
	Column string `json:"column,omitempty"`
	Topic  string `json:"topic,omitempty"`
}

// Message is a message that a transaction emitted.
type Message struct {
	Topic string          `json:"topic"`
	Value json.RawMessage `json:"value"`
}

// errEnded means that a server ended a feed that can continue on another server.
var errEnded = errors.New("the feed ended before it was complete")

// Changes follows a group's change feed. If a server fails, it continues on another one after the
// last event, so no event is missed or repeated. Once it has begun, it waits through any outage;
// with Once only for Config.Timeout, and with Layout not at all. It ends with the context, or
// with a *Problem that repeating doesn't solve:
//
//	compacted                   the feed begins later; Revision is its first one
//	unauthenticated, forbidden  the caller may not read the feed, or no longer; another caller can
//	                            continue after the last event
//	unknown_revision            the group has not reached From, or has lost it in a restore, recovery
//	                            or failover
func (c *Client) Changes(ctx context.Context, group string, o ChangesOptions) iter.Seq2[*Event, error] {
	ctx = c.KeepCaller(ctx)
	return func(yield func(*Event, error) bool) {
		o := o
		var told feedReports
		var silence time.Duration
		if o.Layout {
			silence = layoutSilence
		}
		err := c.follow(ctx, feedSource{
			endless:   !o.Once,
			impatient: o.Layout, // the keeper of a copy must learn that it is out of date
			call:      func() *call { return changesCall(group, &o) },
			read:      func(body io.ReadCloser) error { return readChanges(body, &o, &told, yield) },
			silence:   silence,
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

// feedReports has what OnShown and OnLacks were last told, because every server reports it again.
type feedReports struct{ shown, lacks lastReport }

type lastReport string

// isNew keeps a report, and tells whether it differs from the last one.
func (last *lastReport) isNew(report ...any) bool {
	before := *last
	*last = lastReport(fmt.Sprint(report...))
	return *last != before
}

func changesCall(group string, o *ChangesOptions) *call {
	r := &call{method: http.MethodGet, path: groupPath(group, "changes"), query: url.Values{}, header: http.Header{"Accept": {"application/x-ndjson"}}, feed: true}
	if !o.Now {
		r.query.Set("from", strconv.FormatUint(o.From, 10))
	}
	if o.Once {
		r.query.Set("follow", "false")
	}
	setFlag(r.query, "layout", o.Layout)
	setText(r.query, "tables", strings.Join(o.Tables, ","))
	setText(r.query, "topics", strings.Join(o.Topics, ","))
	setText(r.query, "where", o.Where)
	return r
}

// readChanges passes a server's events on, and stores in o where to continue. It returns nil if
// the iteration is over.
func readChanges(body io.Reader, o *ChangesOptions, told *feedReports, yield func(*Event, error) bool) error {
	lines := bufio.NewReaderSize(body, 64<<10)
	for searched := false; ; {
		line, err := readLine(lines)
		// A position alone is not the end, because a long search sends it as a heartbeat.
		if err == io.EOF && len(line) == 0 && o.Once && searched {
			return nil
		}
		if err != nil {
			return errors.Join(errEnded, err)
		}
		var e struct {
			Event
			Code     string   `json:"code"`
			Tables   []string `json:"tables"`
			Messages bool     `json:"messages"`
			Lacks    []string `json:"lacks"`
		}
		if err := json.Unmarshal(line, &e); err != nil {
			return fmt.Errorf("%w: a line is no JSON: %w", errEnded, err)
		}
		if e.Code != "" {
			return problemOf("", 0, http.Header{}, line)
		}
		if e.Tables != nil && o.OnShown != nil && told.shown.isNew(e.Tables, e.Messages) {
			o.OnShown(e.Tables, e.Messages)
		}
		if e.Lacks != nil && o.OnLacks != nil && told.lacks.isNew(e.Lacks) {
			o.OnLacks(e.Lacks)
		}
		e.raw = line[:len(line)-1]
		o.From, o.Now = e.Revision, false
		if e.ID == "" && o.Layout {
			if more := yield(&e.Event, nil); !more || o.Once && e.Current {
				return nil
			}
			continue
		}
		if searched = e.ID == ""; searched { // up to here
			continue
		}
		if !yield(&e.Event, nil) {
			return nil
		}
	}
}
