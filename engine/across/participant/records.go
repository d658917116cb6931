package participant

import "lockstep/engine/entry"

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

func (p *Prepared) fields(c *codec) {
	texts(c, &p.Attempt)
	idFields(&p.ID, c)
	texts(c, &p.Note)
	numbers(c, &p.SinceMillis)
	numbers(c, &p.Revision)
	list(c, &p.Parts, func(n *int, c *codec) { numbers(c, n) })
	list(c, &p.Marks, (*Mark).fields)
	list(c, &p.Rows, (*Write).fields)
	list(c, &p.Entries, (*Write).fields)
	list(c, &p.Messages, (*Message).fields)
	list(c, &p.Acks, func(s *string, c *codec) { texts(c, s) })
	numbers(c, &p.Emitted)
	texts(c, &p.Feed)
	if len(p.Timers) > 0 || c.reading && len(c.buf) > 0 { // records from before timers end here
		list(c, &p.Timers, (*Write).fields)
	}
}

func (w *Write) fields(c *codec) {
	texts(c, &w.Key)
	present := w.Value != nil
	if c.flag(&present); present {
		texts(c, &w.Value)
	}
}

func (m *Message) fields(c *codec) {
	texts(c, &m.Topic, &m.Key)
	texts(c, &m.Value)
	numbers(c, &m.DelayMillis)
}

func (m *Mark) fields(c *codec) {
	numbers(c, &m.Kind)
	numbers(c, &m.Mode)
	texts(c, &m.Key)
}

func (r *Receipt) fields(c *codec) {
	texts(c, &r.Attempt, (*string)(&r.Status))
	numbers(c, &r.Revision)
	numbers(c, &r.Parts)
	texts(c, &r.Manifest)
}

func (p *Prepare) fields(c *codec) {
	texts(c, &p.Attempt, &p.Token)
	idFields(&p.ID, c)
	c.flag(&p.Waits)
	numbers(c, &p.Index, &p.Program.Proc)
	texts(c, &p.Note, &p.Program.Source, &p.Program.Params)
}

func (d *Decide) fields(c *codec) {
	texts(c, &d.Attempt)
	c.flag(&d.Commit)
	texts(c, &d.Manifest)
}

func (cs *Claims) fields(c *codec) {
	list(c, &cs.list, func(x *claim, c *codec) {
		x.Mark.fields(c)
		c.flag(&x.byPart)
		numbers(c, &x.untilMillis)
	})
}

func idFields(id *entry.ID, c *codec) {
	numbers(c, &id.Session, &id.Counter)
	texts(c, &id.Key, &id.Caller)
}
