package replica

import (
	"context"
	"crypto/rand"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/zones"
)

// parseSchema parses a document, and chooses the rules of its time zones. present may be nil.
func (c *Replica) parseSchema(put *api.SchemaPut, present *schema.Document) (*schema.Document, error) {
	var update []string
	if put.UpdateTimeZones {
		update = zones.Outdated(present)
	}
	doc, problems := schema.ParseFile(put.File, put.Document)
	if problems == nil {
		problems = doc.Review(present).Mistakes.List()
	}
	if problems == nil {
		doc, problems = zones.Attach(doc, present, update...)
	}
	if problems != nil {
		return nil, c.invalidSchema(problems)
	}
	doc.KeepPlaces(present)
	return doc, nil
}

// entry returns the entry that applies a rehearsed document.
func (r *rehearsal) entry() *entry.Schema {
	e := &entry.Schema{Document: r.parsed.Canonical(), IfMatch: precondition(r.base), IfBegun: r.begun + 1}
	if r.annexed {
		e.Document = r.parsed.Stored()
	}
	if r.base != 0 && r.language >= lang.SafetyVersion {
		e.Language = r.language
		_, _ = rand.Read(e.Seed[:]) // it never fails
	}
	return e
}

// move stores the new lines of an unchanged schema. If another change comes first, its lines count.
func (c *Replica) move(ctx context.Context, doc *rehearsal) error {
	if !doc.moved {
		return nil
	}
	v, err := c.Order(ctx, &order.Request{Command: doc.entry()})
	if err != nil {
		return err
	}
	doc.moved = v.Outcome.Committed
	_, _ = c.Log.ReadIndex(ctx) // there is no revision to wait for; at worst this node shows the old lines for a moment
	return nil
}
