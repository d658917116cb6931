package engine

import (
	"cmp"
	"errors"
	"slices"

	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Every stored row has the revision that wrote it. So the state at revision R consists of
//
//   - the present rows that were written at R or before, and
//   - the replaced rows: those that were written at R or before, and updated or deleted
//     after R. The change feed has each of them once.
//
// A row of a transaction across groups counts as written by its decide (rows.Appeared).
//
// Later transactions only add to the replaced rows of R. They can therefore be collected
// step by step, and be shared by views of different snapshots.

// ErrNoHistory reports that the group does not have FormatHistory yet.
var ErrNoHistory = errors.New("the group does not keep earlier revisions")

// Past provides a view of an earlier revision with what is too costly to make for each read.
type Past interface {
	// Schema returns a version of the schema if it is at hand, otherwise nil.
	Schema(version uint64) *program.Compiled
	// Replaced returns what View.CollectReplaced finds for a table, at least up to the
	// snapshot's revision. It may return nil if that is nothing.
	Replaced(t *schema.Table) (keyspace.Reader, error)
	// Poll is called while many newer rows are passed over. An error ends the read.
	Poll() error
}

// At returns a view with the rows, schema and time of a revision. Outcomes and tasks stay
// those of v. Errors are ErrNoHistory, ErrNeverHad, *CompactedError and those of the store.
func (v *View) At(revision uint64, past Past, env *lang.Env) (*View, error) {
	h, err := loadHistory(v.reader)
	skips := func(s skippedRevisions) bool { return s.after < revision && revision < s.before }
	switch {
	case err != nil:
		return nil, err
	case revision > v.pos.Revision || slices.ContainsFunc(h.skips, skips):
		return nil, ErrNeverHad
	case !h.on && revision == v.pos.Revision:
		return v.Clone(), nil
	case !h.on && v.pos.Format < FormatHistory && revision >= v.feed.GroupStart:
		return nil, ErrNoHistory
	case !h.on:
		return nil, &CompactedError{Earliest: v.pos.Revision}
	case revision < h.earliest:
		return nil, &CompactedError{Earliest: h.earliest}
	}
	then := v.Clone()
	then.pos.Revision, then.pos.NowMillis = revision, h.startMillis
	if revision > h.start {
		if then.pos.NowMillis, err = feed.TimeOf(v.reader, revision); err != nil {
			return nil, err
		}
	}
	if i := slices.IndexFunc(h.schemas, func(s pastSchema) bool { return revision < s.until }); i >= 0 {
		version := h.schemas[i].version
		if then.pos.Schema, then.compiled = version, past.Schema(version); then.compiled == nil {
			then.compiled, err = loadSchemaFrom(v.reader, keyspace.PastKey(keyspace.SchemaKey(), version), keyspace.PastKey(keyspace.LayoutKey(), version), version, env)
		}
	}
	if revision < v.pos.Revision && then.compiled != nil {
		then.reader = &pastReader{present: v.reader, past: past, revision: revision, schema: then.compiled.Schema}
	}
	return then, err
}

// SchemaAt returns the schema of a revision, or nil, and the revision that replaced it, or 0. It
// returns known if that is the one. The error is a *CompactedError or one of the store.
func (v *View) SchemaAt(revision uint64, known *program.Compiled, env *lang.Env) (c *program.Compiled, until uint64, err error) {
	if v.compiled == nil || revision >= v.compiled.Version {
		return v.compiled, 0, nil
	}
	h, err := loadHistory(v.reader)
	if err != nil {
		return nil, 0, err
	}
	if !h.on || max(revision, v.feed.GroupStart) < h.earliest {
		return nil, 0, &CompactedError{Earliest: max(h.earliest, v.feed.Since)}
	}
	i := slices.IndexFunc(h.schemas, func(s pastSchema) bool { return revision < s.until })
	if i < 0 {
		return nil, 0, &CompactedError{Earliest: v.compiled.Version}
	}
	switch s := h.schemas[i]; {
	case s.version == 0:
		return nil, s.until, nil
	case known != nil && known.Version == s.version:
		return known, s.until, nil
	default:
		c, err = loadSchemaFrom(v.reader, keyspace.PastKey(keyspace.SchemaKey(), s.version), keyspace.PastKey(keyspace.LayoutKey(), s.version), s.version, env)
		return c, s.until, err
	}
}

// CollectReplaced finds the rows that a table had at a revision, and that transactions
// after another one have replaced. It passes them and their index entries to put, as the
// store would have them. It reads about a megabyte of the feed, and returns the revision
// after which to continue. t is from the schema of a view that v.At returned.
func (v *View) CollectReplaced(t *schema.Table, revision, after uint64, put func(key, value []byte)) (reached uint64, err error) {
	r, err := v.feedReader()
	if err != nil {
		return 0, err
	}
	stopped, err := r.CollectReplaced(t, revision, after, put)
	return cmp.Or(stopped, v.pos.Revision), err
}

// DroppedSince returns the positions of the columns that the tables of an earlier schema have lost.
// A column that was renamed, converted or restored is not lost. v must show the present.
func (v *View) DroppedSince(then *program.Compiled) (map[*schema.Table][]int, error) {
	r, err := v.feedReader()
	if err != nil {
		return nil, err
	}
	dropped := map[*schema.Table][]int{}
	for _, t := range then.Tables {
		columns, err := r.Dropped(t, then.Version)
		if err != nil {
			return nil, err
		}
		if columns != nil {
			dropped[t] = columns
		}
	}
	return dropped, nil
}

// EndedSince is like DroppedSince, but leaves out the columns that are computed in another way now.
func (v *View) EndedSince(then *program.Compiled) (map[*schema.Table][]int, error) {
	dropped, err := v.DroppedSince(then)
	if err != nil {
		return nil, err
	}
	r, err := v.feedReader()
	if err != nil {
		return nil, err
	}
	ended := map[*schema.Table][]int{}
	for _, t := range then.Tables {
		for _, column := range dropped[t] {
			lives, err := r.Succeeded(t, then.Version, column)
			if err != nil {
				return nil, err
			}
			if !lives {
				ended[t] = append(ended[t], column)
			}
		}
	}
	return ended, nil
}

// Narrow makes all following reads use a schema from Compiled().ForReadsWithout.
func (v *View) Narrow(c *program.Compiled) { v.compiled = c }
