package mirror

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

// lockTime limits the wait for a table. Other readers queue behind a change of its definition.
const lockTime = 2 * time.Second

// reshape brings the target to an event's layout and revision, in one transaction. With all, it loads
// every table. Otherwise the target must have all changes before that revision.
func (s *session) reshape(ctx context.Context, e *client.Event, all bool) error {
	t, was := s.target, s.target.state
	sameHistory := was.continues(e.Layout.History)
	tables, err := s.cfg.choose(e.Layout, slices.Concat(was.tables, was.dropped), sameHistory)
	if err != nil {
		return err
	}
	seen, err := s.findWitness(ctx, e)
	if err != nil {
		return err
	}
	if !all && e.Revision == was.revision && was.dropped == nil && slices.Equal(was.choice, s.cfg.Tables) && sameTables(tables, was.tables) {
		t.state.evidence.Witness = seen // the next commit stores it
		return nil
	}
	changes := plan(was.tables, tables, e, sameHistory)
	for i := range changes {
		c := &changes[i]
		c.load = c.to != nil && (c.load || all || !s.canFill(c))
	}
	defer t.rollback(ctx)
	if err := t.begin(ctx, readCommitted); err != nil {
		return err
	}
	if was.history == "" {
		if err := t.create(ctx); err != nil {
			return fmt.Errorf("creating the schema %s: %w", t.schema, err)
		}
	}
	if err := t.checkRoom(ctx, changes); err != nil {
		return err
	}
	// Rows are staged first, so that readers wait as briefly as possible.
	var loaded []string
	staged := make([]string, len(changes))
	for i, c := range changes {
		if c.load {
			s.enter(Loading)
			if staged[i], err = s.stageChange(ctx, c, e.Revision); err != nil {
				return err
			}
			loaded = append(loaded, c.to.Name)
		}
	}
	before, err := t.tallies(ctx)
	if err != nil {
		return err
	}
	t.watch.whole.Store(true)
	if err := s.whenUnlocked(ctx, func() error { return s.alter(ctx, changes, staged) }); err != nil {
		return err
	}
	next := state{group: s.cfg.Group, history: e.Layout.History, revision: e.Revision, time: was.time, choice: s.cfg.Tables, tables: tables, evidence: evidence{Witness: seen}}
	if all {
		next.time = e.Time
	}
	if err := s.commitChecked(ctx, next, before, nil, loaded); err != nil {
		return err
	}
	for _, name := range droppedBy(changes) {
		s.cfg.Log.Info("dropped a table that the group or --tables no longer has", "table", name)
	}
	s.committed = true
	s.reached(next, false)
	return nil
}

// stageChange stages the rows of a change. A new table has its final name meanwhile if that is free, because
// a publication sends the rows to its subscribers under that name.
func (s *session) stageChange(ctx context.Context, c change, revision uint64) (string, error) {
	t, interim := s.target, ownName("rows")
	if c.from != nil {
		return s.stage(ctx, t, c.to, revision, "")
	} else if slices.ContainsFunc(t.state.tables, func(had *table) bool { return had.Name == c.to.Name }) {
		return s.stage(ctx, t, c.to, revision, interim)
	}
	name, err := s.stage(ctx, t, c.to, revision, c.to.Name)
	if err != nil {
		return "", err
	}
	return t.name(interim), t.execAll(ctx, "ALTER TABLE "+name+" RENAME TO "+interim)
}

func sameTables(a, b []*table) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(t *table) bool {
		return !slices.ContainsFunc(b, func(o *table) bool { return reflect.DeepEqual(t.stored(), o.stored()) })
	})
}

// stored returns the definition without the values of fills, which jsonb may be unable to hold.
func (t *table) stored() *table {
	d := *t
	d.Columns = slices.Clone(d.Columns)
	for i := range d.Columns {
		d.Columns[i].Fill = nil
	}
	return &d
}

// canFill reports whether PostgreSQL can hold the values that existing rows get in new columns.
func (s *session) canFill(c *change) bool {
	return !slices.ContainsFunc(c.columns, func(p columnChange) bool {
		if p.from != nil || p.to.Fill == nil {
			return false
		}
		_, why, _ := c.to.encoder().cell(p.to, []byte(p.to.Fill), false)
		return why != ""
	})
}

// whenUnlocked repeats work until no reader is in its way. That keeps the staged rows.
func (s *session) whenUnlocked(ctx context.Context, work func() error) error {
	if _, err := s.target.Exec(ctx, "SAVEPOINT staged"); err != nil {
		return err
	}
	for began := time.Now(); ; {
		err := work()
		if !hasState(err, lockNotAvailable, deadlock) {
			return err
		}
		err = fmt.Errorf("a long transaction in PostgreSQL uses a table that must change: %w", err)
		if s.cfg.Once && s.cfg.Patience > 0 && time.Since(began) > s.cfg.Patience {
			return fmt.Errorf("%w for %s: %w", errStalled, s.cfg.Patience, err)
		}
		s.failed(err, false)
		if _, err := s.target.Exec(ctx, "ROLLBACK TO staged"); err != nil {
			return err
		}
		if !sleep.For(ctx, lockTime) { // for the readers that have queued
			return ctx.Err()
		}
	}
}

// alter makes the changes. staged names the table with the rows for each change that loads.
func (s *session) alter(ctx context.Context, changes []change, staged []string) error {
	t := s.target
	if err := t.claim(ctx, changes); err != nil {
		return err
	}
	if err := t.checkRoom(ctx, changes); err != nil { // users had time while the rows were staged
		return err
	}
	// Names may be exchanged, so all that change become free first.
	interim := func(i int) string { return fmt.Sprint(ownPrefix, "_renamed_", i) }
	for i, c := range changes {
		var err error
		if c.to == nil {
			_, err = t.Exec(ctx, "DROP TABLE "+t.name(c.from.Name))
		} else if c.from != nil && c.from.Name != c.to.Name {
			_, err = t.Exec(ctx, "ALTER TABLE "+t.name(c.from.Name)+" RENAME TO "+interim(i))
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", c.from.Name, err)
		}
	}
	if _, err := t.Exec(ctx, "DELETE FROM "+t.name(tablesTable)); err != nil {
		return err
	}
	var rows refill
	for i, c := range changes {
		if c.to == nil {
			continue
		}
		var statements []string
		switch {
		case c.from == nil:
			statements = []string{"ALTER TABLE " + staged[i] + " RENAME TO " + quote(c.to.Name)}
		case c.from.Name != c.to.Name:
			statements = []string{"ALTER TABLE " + t.name(interim(i)) + " RENAME TO " + quote(c.to.Name)}
		}
		err := t.execAll(ctx, statements...)
		if err == nil && c.from != nil {
			err = s.alterTable(ctx, &c, staged[i], &rows)
		}
		if err == nil {
			_, err = t.Exec(ctx, "INSERT INTO "+t.name(tablesTable)+" VALUES ($1::text::regclass, $2)", t.name(c.to.Name), c.to.stored())
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", c.to.Name, err)
		}
	}
	err := rows.run(ctx, t)
	for i, c := range changes {
		if err == nil && c.from != nil && c.load {
			err = t.checkEqual(ctx, c.to, staged[i])
		}
	}
	return err
}

// refill has the statements that bring staged rows into their tables.
type refill struct {
	tables   []string
	together []string // for tables that foreign keys refer to
	inserts  []string // for the others, which are empty
	last     []string // need the rows
}

// add plans for a table. It reports whether the table keeps its rows until then, for the sake of a foreign key.
func (r *refill) add(ctx context.Context, t *target, d *table, staged string) (keeps bool, err error) {
	name, key := t.name(d.Name), d.list("", d.Key)
	insert := fmt.Sprintf("INSERT INTO %s AS mirrored (%s) SELECT %[2]s FROM %s", name, d.list("", d.all()), staged)
	r.tables = append(r.tables, d.Name)
	if err := t.checkReferrers(ctx, d, false); !errors.Is(err, errReferred) {
		r.inserts = append(r.inserts, insert)
		return false, err
	}
	remove := "DELETE FROM " + name // so rows may exchange unique values
	if err := t.checkReferrers(ctx, d, true); errors.Is(err, errReferred) {
		remove += fmt.Sprintf(" m WHERE NOT EXISTS (SELECT FROM %s g WHERE (%s) = (%s))", staged, d.list("g.", d.Key), d.list("m.", d.Key))
	} else if err != nil {
		return false, err
	}
	r.together = append(r.together, remove, fmt.Sprintf("%s ON CONFLICT (%s) DO %s", insert, key, onConflict(d)))
	return true, nil
}

func (r *refill) run(ctx context.Context, t *target) error {
	statements := slices.Concat(r.inserts, []string{runDeferred}, r.last)
	if r.together != nil {
		statements = slices.Insert(statements, 0, asOne(r.together))
	}
	err := t.execAll(ctx, statements...)
	if err != nil && r.tables != nil {
		return fmt.Errorf("replacing the rows of %s: %w", strings.Join(r.tables, ", "), err)
	}
	return err
}

// alterTable changes the columns of a table, and prepares it for its staged rows, if any. TRUNCATE would
// show an empty table to queries that began before.
func (s *session) alterTable(ctx context.Context, c *change, staged string, rows *refill) error {
	t, name := s.target, s.target.name(c.to.Name)
	var first, later []string
	alter := func(list *[]string, format string, args ...any) {
		*list = append(*list, "ALTER TABLE "+name+" "+fmt.Sprintf(format, args...))
	}
	if staged != "" {
		if keeps, err := rows.add(ctx, t, c.to, staged); err != nil {
			return err
		} else if !keeps {
			first = append(first, "DELETE FROM "+name)
		}
	}
	if c.rekeys() {
		var key string
		if err := t.QueryRow(ctx, "SELECT conname::text FROM pg_constraint WHERE conrelid = $1::text::regclass AND contype = 'p'", name).Scan(&key); err != nil {
			return fmt.Errorf("looking for its key: %w", err)
		}
		alter(&first, "DROP CONSTRAINT %s", quote(key))
	}
	for i, p := range c.columns {
		// A column of another type is null until the staged rows come.
		loosens := p.from != nil && !p.from.Optional && (p.to == nil || p.to.Optional || p.retypes() && !c.to.isKey(p.to.ID))
		if loosens {
			if err := t.dropIdentity(ctx, c.to, p.from.Name); err != nil {
				return err
			}
		}
		if p.to != nil && !p.to.Optional && (p.from == nil || p.from.Optional || loosens) {
			alter(&rows.last, "ALTER COLUMN %s SET NOT NULL", quote(p.to.Name))
		}
		switch {
		case p.to == nil:
			alter(&first, "DROP COLUMN %s", quote(p.from.Name))
			continue
		case p.from == nil && p.to.Fill != nil && staged == "":
			fill, _, _ := c.to.encoder().cell(p.to, []byte(p.to.Fill), false)
			alter(&later, "ADD COLUMN %s DEFAULT %s", columnDefinition(p.to), literal(string(fill)))
			alter(&later, "ALTER COLUMN %s DROP DEFAULT", quote(p.to.Name))
			continue
		case p.from == nil && p.to.Type == "json" && !p.to.Optional && staged == "":
			alter(&later, "ADD COLUMN %s DEFAULT 'null'", columnDefinition(p.to))
			alter(&later, "ALTER COLUMN %s DROP DEFAULT", quote(p.to.Name))
			continue
		case p.from == nil:
			alter(&later, "ADD COLUMN %s %s", quote(p.to.Name), sqlType(p.to))
			continue
		case p.from.Name != p.to.Name:
			alter(&first, "RENAME COLUMN %s TO %s_renamed_%d", quote(p.from.Name), ownPrefix, i)
			alter(&later, "RENAME COLUMN %s_renamed_%d TO %s", ownPrefix, i, quote(p.to.Name))
		}
		if loosens {
			alter(&later, "ALTER COLUMN %s DROP NOT NULL", quote(p.to.Name))
		}
		if p.retypes() {
			alter(&later, "ALTER COLUMN %s TYPE %s USING NULL", quote(p.to.Name), sqlType(p.to))
		}
	}
	if c.rekeys() {
		rows.last = append(rows.last, addKey(name, c.to))
	}
	return t.execAll(ctx, slices.Concat(first, later)...)
}

func columnDefinition(c *client.ColumnLayout) string {
	if c.Optional {
		return quote(c.Name) + " " + sqlType(c)
	}
	return quote(c.Name) + " " + sqlType(c) + " NOT NULL"
}

// addKey names the key itself, because the usual name, such as orders_pkey, may be that of a table.
func addKey(name string, t *table) string {
	return fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s PRIMARY KEY (%s)", name, ownName("key"), t.list("", t.Key))
}

// ownName returns a new name that needs no quotes.
func ownName(kind string) string {
	return ownPrefix + "_" + kind + "_" + strings.ToLower(rand.Text()[:10])
}
