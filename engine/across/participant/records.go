package participant

import (
	"lockstep/engine/entry"
	"lockstep/engine/record"
)

// Prepared has all parts that one attempt has prepared in a group.
type Prepared struct {
	Attempt     string
	ID          entry.ID
	Note        []byte
	SinceMillis int64  // tx.now of the first prepare
	Revision    uint64 // of the first prepare
	Parts       []int  // their indexes
	Marks       []Mark
	Changes

	Bytes int // of the stored record
}

// Changes is what a commit applies.
type Changes struct {
	Rows, Entries []Write // in their stored form
	Messages      []Message
	Acks          []string // receipts of deliveries
	Emitted       int      // number of messages in Feed
	Feed          []byte   // as the change feed stores them
	Timers        []Write  // delayed calls by id, in order
}

// Write sets a key of the store, or deletes it if Value is nil.
type Write struct{ Key, Value []byte }

// Message is a message for a declared topic.
type Message struct {
	Topic, Key  string
	Value       []byte
	DelayMillis int64
}

// Receipt records a decide. It is kept as long as ids are.
type Receipt struct {
	Attempt string
	Decided
	Manifest []byte
}

func (p *Prepared) fields(c *record.Codec) {
	record.Texts(c, &p.Attempt)
	idFields(&p.ID, c)
	record.Texts(c, &p.Note)
	record.Numbers(c, &p.SinceMillis)
	record.Numbers(c, &p.Revision)
	record.List(c, &p.Parts, func(n *int, c *record.Codec) { record.Numbers(c, n) })
	record.List(c, &p.Marks, (*Mark).fields)
	record.List(c, &p.Rows, (*Write).fields)
	record.List(c, &p.Entries, (*Write).fields)
	record.List(c, &p.Messages, (*Message).fields)
	record.List(c, &p.Acks, func(s *string, c *record.Codec) { record.Texts(c, s) })
	record.Numbers(c, &p.Emitted)
	record.Texts(c, &p.Feed)
	if len(p.Timers) > 0 || c.More() { // records from before timers end here
		record.List(c, &p.Timers, (*Write).fields)
	}
}

func (w *Write) fields(c *record.Codec) {
	record.Texts(c, &w.Key)
	present := w.Value != nil
	if flag(c, &present); present {
		record.Texts(c, &w.Value)
	}
}

func (m *Message) fields(c *record.Codec) {
	record.Texts(c, &m.Topic, &m.Key)
	record.Texts(c, &m.Value)
	record.Numbers(c, &m.DelayMillis)
}

func (m *Mark) fields(c *record.Codec) {
	record.Numbers(c, &m.Kind)
	record.Numbers(c, &m.Mode)
	record.Texts(c, &m.Key)
}

func (r *Receipt) fields(c *record.Codec) {
	record.Texts(c, &r.Attempt, (*string)(&r.Status))
	record.Numbers(c, &r.Revision)
	record.Numbers(c, &r.Parts)
	record.Texts(c, &r.Manifest)
}

func (p *Prepare) fields(c *record.Codec) {
	record.Texts(c, &p.Attempt, &p.Token)
	idFields(&p.ID, c)
	flag(c, &p.Waits)
	record.Numbers(c, &p.Index, &p.Program.Proc)
	record.Texts(c, &p.Note, &p.Program.Source, &p.Program.Params)
}

func (d *Decide) fields(c *record.Codec) {
	record.Texts(c, &d.Attempt)
	flag(c, &d.Commit)
	record.Texts(c, &d.Manifest)
}

func (cs *Claims) fields(c *record.Codec) {
	record.List(c, &cs.list, func(x *claim, c *record.Codec) {
		x.Mark.fields(c)
		flag(c, &x.byPart)
		record.Numbers(c, &x.untilMillis)
	})
}

func idFields(id *entry.ID, c *record.Codec) {
	record.Numbers(c, &id.Session, &id.Counter)
	record.Texts(c, &id.Key, &id.Caller)
}
