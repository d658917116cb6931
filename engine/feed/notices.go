package feed

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Follow is Events, with one more event for each schema change that has notices. The feed doesn't
// store these: they come from the replaced schemas, or else from seen, which may be nil. revision
// and nowMillis are those of the snapshot.
func (r *Reader) Follow(after, revision uint64, nowMillis int64, seen *program.Compiled, yield func(*Event) bool) error {
	if r.present == nil {
		return r.Events(after, yield)
	}
	changes := schemaChanges{names: r, seen: seen, after: after, nowMillis: nowMillis}
	more, failed := true, error(nil)
	upTo := func(revision uint64) bool {
		for more && failed == nil {
			var e *Event
			if e, failed = changes.next(revision); e == nil {
				break
			}
			more = len(e.Notices) == 0 || yield(e)
		}
		return more && failed == nil
	}
	err := r.Events(after, func(e *Event) bool {
		more = upTo(e.Revision) && yield(e)
		return more
	})
	if err == nil {
		upTo(revision)
	}
	return cmp.Or(err, failed)
}

// schemaChanges lists the schema changes after a revision.
type schemaChanges struct {
	names     *Reader
	seen      *program.Compiled
	after     uint64
	nowMillis int64
}

// next returns the event of the next change, or nil if there is none up to a revision.
func (c *schemaChanges) next(upTo uint64) (e *Event, err error) {
	n, present := c.names, c.names.present
	at := n.index(c.after)
	switch {
	case at < len(n.past) && n.past[at].Until <= upTo:
		c.after = n.past[at].Until
		e = schemaEvent(c.after, 0)
		if e.Notices, err = n.notices(at); err == nil && len(e.Notices) > 0 {
			e.TimeMillis, err = TimeOf(n.store, e.Revision)
		}
		if err != nil {
			return nil, err
		}
	case len(n.past) == 0 && c.seen != nil && c.after < present.Version && present.Version <= upTo:
		c.after = present.Version
		e = schemaEvent(c.after, c.nowMillis)
		e.Notices = schema.Notices(&c.seen.Layout, &present.Layout, present.Doc)
	}
	return e, nil
}

// schemaEvent has an id, because clients take a line without one for the end of the existing events.
func schemaEvent(revision uint64, millis int64) *Event {
	return &Event{Revision: revision, ID: entry.ID{Key: "schema:" + strconv.FormatUint(revision, 10)}, TimeMillis: millis}
}

// notices compares a replaced schema with its successor.
func (r *Reader) notices(at int) ([]schema.Notice, error) {
	present := r.present
	doc, err := r.document(at + 1)
	if err != nil {
		return nil, err
	}
	list := schema.Notices(r.layout(at), r.layout(at+1), doc)
	for _, t := range r.layout(at + 1).Tables {
		// A table that is renamed to a used name brings its rows, like a restored one.
		was := r.layout(at).TableByID(t.ID)
		for earlier := at; was != nil && was.Name != t.Name && earlier >= 0; earlier-- {
			if id := r.layout(earlier).TableNumber(t.Name); id != 0 && id != t.ID {
				list = append(list, schema.Notice{Op: schema.NoticeRestored, Table: t.Name, Number: t.ID})
				break
			}
		}
	}
	for i := range list {
		notice := &list[i]
		for earlier := at; notice.Op == schema.NoticeCreated && earlier >= 0 && !notice.Again; earlier-- {
			l := r.layout(earlier)
			notice.Again = l.TableNumber(notice.Table) != 0 || l.TopicNumber(notice.Topic) != 0
		}
		if t := present.TableByID(notice.Number); t != nil && notice.Table != "" && (notice.Op != schema.NoticeDropped || notice.Column != "") {
			notice.Table = t.Name // as in the changes of its rows
		}
	}
	return list, r.err
}

// document returns the document of the schema at a position.
func (r *Reader) document(at int) (doc *schema.Document, err error) {
	if at == len(r.past) {
		return r.present.Doc, nil
	}
	if r.parsed != nil && r.parsedAt == at {
		return r.parsed, nil
	}
	raw, _, err := r.store.Get(keyspace.PastKey(keyspace.SchemaKey(), r.past[at].Version), nil)
	if err == nil {
		doc, err = schema.Reparse(raw)
	}
	if err != nil {
		return nil, errors.Join(keyspace.ErrCorrupt, fmt.Errorf("reading a replaced schema: %w", err))
	}
	r.parsed, r.parsedAt = doc, at
	return doc, nil
}
