package replica

import (
	"fmt"
	"slices"
	"sync"

	"lockstep/engine/access"
	"lockstep/engine/program"
)

// A custom role reads an earlier revision through a schema without the columns that were dropped since.
// So no row, filter, index or procedure can reach them.

// maxNarrowedSchemas limits a replica's cache. Readers rarely use more than one earlier schema at a time.
const maxNarrowedSchemas = 4

// narrowedSchema is an earlier schema as custom roles get it.
type narrowedSchema struct {
	compiled *program.Compiled // nil if no column is left out
	withheld []string          // tables whose rows expired by a dropped column, so that they can't be read without it
}

// narrowedSchemas saves compiling a schema for each page.
type narrowedSchemas struct {
	mu        sync.Mutex
	present   *program.Compiled // against which they were made
	byVersion map[uint64]narrowedSchema
}

// hideDropped narrows a view with an earlier schema, if its caller has only custom roles.
func (c *Replica) hideDropped(v *View) error {
	if v.Compiled() == nil || v.Rules == nil || v.Rules.SeesDropped(v.Who) {
		return nil
	}
	narrowed, err := c.narrow(v.Compiled())
	if err != nil {
		return err
	}
	v.narrowed = &narrowed
	if narrowed.compiled != nil {
		v.Narrow(narrowed.compiled)
		v.Rules = c.rulesFor(narrowed.compiled)
	}
	return nil
}

func (c *Replica) narrow(then *program.Compiled) (n narrowedSchema, err error) {
	newest, err := c.State.View() // a pinned snapshot doesn't know of later drops
	if err != nil {
		return n, err
	}
	defer newest.Close()
	cache := Local[narrowedSchemas](c)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	current := cache.present == newest.Compiled()
	if known, ok := cache.byVersion[then.Version]; ok && current {
		return known, nil
	}
	dropped, err := newest.DroppedSince(then)
	if err != nil {
		return n, err
	}
	for t, columns := range dropped {
		if t.Expiry != nil && slices.Contains(columns, t.Expiry.Columns[0]) {
			n.withheld = append(n.withheld, t.Name)
			delete(dropped, t)
		}
	}
	if len(dropped) > 0 {
		if n.compiled, err = then.ForReadsWithout(dropped); err != nil {
			return n, err
		}
	}
	if !current || len(cache.byVersion) >= maxNarrowedSchemas {
		cache.present, cache.byVersion = newest.Compiled(), map[uint64]narrowedSchema{}
	}
	cache.byVersion[then.Version] = n
	return n, nil
}

// guardWithheld refuses a program that reads a table whose dropped columns can't be hidden.
func (v *View) guardWithheld(p *program.Program) *program.Refusal {
	if v.narrowed == nil {
		return nil
	}
	for _, use := range p.Uses() {
		if slices.Contains(v.narrowed.withheld, use.Table) {
			return forbidden(&program.Abort{Code: access.Code, Step: access.Step, Message: fmt.Sprintf(
				"at_revision: at revision %d, the rows of %s expired by a column that is gone, which %s may not read: use a later revision",
				v.Revision(), use.Table, v.Who.Name)})
		}
	}
	return nil
}
