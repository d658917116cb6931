package access

import (
	"slices"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Lookup gives the conditions of a role a name for one row, such as a membership. It is null if the row
// doesn't exist. The caller needs no right for the table.
type Lookup struct {
	Table string   `json:"table"`
	Key   []string `json:"key"` // expressions; they see what the condition sees that uses the name
}

// Rows finds the rows of lookups in the newest state. key is a stored one.
type Rows interface {
	Lookup(t *schema.Table, key []byte) (value.Value, error)
}

// Lookups serves the conditions of a Request. Without Rows, a condition on a call that needs one passes,
// and Pass.LimitsRows says that execution decides.
type Lookups struct {
	Rows Rows
	err  error
}

// Err returns and forgets an error of Rows. Check it after Admit, and after a run: a condition that
// fails only refuses.
func (l *Lookups) Err() (err error) {
	if l != nil {
		err, l.err = l.err, nil
	}
	return err
}

// Refuse returns an error for Denied, with which Rows can end a request.
func Refuse(message string) error { return &denied{refuse(Step, message)} }

func readLookups(at tree.Cursor) (all map[string]Lookup) {
	if !at.Here() || !at.IsMap() {
		return nil
	}
	if all = map[string]Lookup{}; len(at.Entries()) > MaxLookups {
		at.Fail(tree.Invalid, "a role has at most %d lookups", MaxLookups)
	}
	for _, e := range at.Entries() {
		if schema.BoundName(e.Value, e.Key) && e.Key == "caller" {
			e.Value.Fail(tree.Invalid, "the name caller is taken; choose another")
		}
		if !e.Value.Object([]string{"table", "key"}) {
			continue
		}
		l, bytes := Lookup{Table: readTarget(e.Value.Field("table"), "table")}, 0
		for _, part := range few(e.Value.Field("key")) {
			text, _ := part.Text()
			l.Key, bytes = append(l.Key, text), bytes+len(text)
		}
		if all[e.Key] = l; bytes > MaxConditionBytes || len(l.Key) > schema.MaxKeyColumns {
			e.Value.Fail(tree.Invalid, "a key has at most %d parts and %d bytes", schema.MaxKeyColumns, MaxConditionBytes)
		}
	}
	return all
}

// lookupKeys returns the expressions of the lookups that a condition uses.
func (c *compiler) lookupKeys(condition string) (all []string) {
	for _, e := range c.lookups.Entries() {
		if c.env.Uses(condition, e.Key) {
			for _, part := range e.Value.Field("key").Elements() {
				all = append(all, part.Node.Text)
			}
		}
	}
	return all
}

// lookupTables returns the tables of the lookups that a condition uses.
func (c *compiler) lookupTables(condition string) (all []*schema.Table) {
	for _, e := range c.lookups.Entries() {
		if c.env.Uses(condition, e.Key) {
			all = append(all, c.schema.Table(e.Value.Field("table").Node.Text))
		}
	}
	return all
}

// condition compiles a condition with its lookups. rows is the table of its row, or nil. If a lookup has an
// error, the condition would only add an unknown name. Each such error counts for every rule, but is listed once.
func (c *compiler) condition(at tree.Cursor, src string, scope *lang.Scope, rows *schema.Table) *lang.Expr {
	before, lookups := c.errors, c.lookups
	lookups.Problems = new(tree.Problems)
	scope = c.withLookups(lookups, at, src, scope, rows)
	for _, p := range lookups.Problems.Noted() {
		if !slices.ContainsFunc(c.ps.Noted(), func(q tree.Problem) bool { return q.Pointer == p.Pointer && q.Detail == p.Detail }) {
			c.ps.Add(p)
		}
	}
	if c.errors > before {
		return nil
	}
	return c.typed(at, src, scope, lang.Type{Kind: lang.KBool})
}

// fits reports whether the condition at a place has the variables that the key of a lookup uses.
func (c *compiler) fits(at tree.Cursor, scope *lang.Scope, name string, key tree.Cursor) bool {
	lacks := func(variable string) bool {
		_, has := scope.Lookup(variable)
		return !has && slices.ContainsFunc(key.Elements(), func(part tree.Cursor) bool { return c.env.Uses(part.Node.Text, variable) })
	}
	switch {
	case strings.HasPrefix(at.Path.String(), "files") && (lacks("row") || lacks("params")):
		c.fail(at, "the key of the lookup %s uses a row or params, and files have neither: add a lookup whose key uses only caller, such as [caller.claims.tenant, caller.user]", name)
	case lacks("row"):
		c.fail(at, "the key of the lookup %s uses row, which a call's when doesn't have: write rows: {TABLE: CONDITION} instead, or use a lookup with params in its key", name)
	case lacks("params"):
		c.fail(at, "the key of the lookup %s uses params, which only calls have: use a lookup with row in its key", name)
	default:
		return true
	}
	return false
}

// withLookups adds the lookups that a condition uses to its scope.
func (c *compiler) withLookups(lookups, at tree.Cursor, condition string, scope *lang.Scope, rows *schema.Table) *lang.Scope {
	wider := scope
	for _, e := range lookups.Entries() {
		if !c.env.Uses(condition, e.Key) {
			continue
		}
		if c.lookedUp[e.Key] = true; c.env.Version() < lang.UpkeepVersion {
			c.fail(e.Value, "a lookup needs language %d: run lockstep schema upgrade", lang.UpkeepVersion)
			continue
		}
		t, key := c.table(e.Value.Field("table"), e.Value.Field("table").Node.Text), e.Value.Field("key")
		if t == nil || !c.fits(at, scope, e.Key, key) {
			continue
		}
		c.checkColumns(e.Value, condition, t)
		l := &lookup{table: t}
		if len(key.Elements()) != len(t.Key) {
			c.fail(key, "the key of %s has the columns %v: give a value for each", t.Name, t.Names(t.Key))
		}
		for i, part := range key.Elements()[:min(len(key.Elements()), len(t.Key))] {
			if rows != nil {
				c.checkColumns(part, part.Node.Text, rows)
			}
			l.key = append(l.key, c.typed(part, part.Node.Text, scope, t.Columns[t.Key[i]].Type))
		}
		wider = wider.WithLazy(e.Key, lang.Type{Kind: lang.KObject, Object: t.RowType, Nullable: true}, l)
	}
	return wider
}

// lookup is a Lookup that is compiled for one condition.
type lookup struct {
	table *schema.Table
	key   []*lang.Expr
}

// Value implements lang.Lazy. If a part of the key fails, such as caller.user without a user, so does the lookup.
func (l *lookup) Value(f *lang.Frame) (row value.Value, fault *lang.Fault) {
	if fault = f.Meter.Charge(hiddenCost); fault != nil {
		return row, fault
	}
	key, apart := make([]value.Value, len(l.key)), lang.Frame{Slots: f.Slots, Meter: f.Meter}
	for i, x := range l.key {
		if key[i], fault = x.Eval(&apart); fault != nil {
			return row, fault
		}
	}
	p := f.Host.(*Pass)
	if p.lookups == nil || p.lookups.Rows == nil {
		p.unsure = p.lookups != nil
		return row, &lang.Fault{Kind: lang.FaultTooLarge} // && and || don't absorb it
	}
	var err error
	if stored := keyspace.AppendRowKey(nil, l.table, key); len(stored) <= keyspace.MaxRowKey {
		row, err = p.lookups.Rows.Lookup(l.table, stored)
	}
	if err != nil {
		p.lookups.err, fault = err, &lang.Fault{Kind: lang.FaultTooLarge}
	}
	return row, fault
}

// LooksUpAmong returns one of some tables that the caller's conditions for writing them look up, or nil.
func (j *Judge) LooksUpAmong(who Who, tables []*schema.Table) *schema.Table {
	list := j.rightsAt(who, 0)
	for _, r := range list {
		for _, rule := range r.write {
			limits := func(t *schema.Table) bool { return t.Name == rule.name && !gateOf(list, t.Name).writeAll }
			at := slices.IndexFunc(tables, func(t *schema.Table) bool { return slices.Contains(rule.lookedUp, t) })
			if at >= 0 && j.table.Restricts(who) && slices.ContainsFunc(tables, limits) {
				return tables[at]
			}
		}
	}
	return nil
}
