package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// write is the last state of a row in a batch.
type write struct {
	table    *table
	key, row json.RawMessage // row is nil for a deleted one
	isNew    bool            // it didn't exist before the batch
}

// apply commits a batch with the next position.
func (s *session) apply(ctx context.Context, b *batch, next state) error {
	var writes []write
	for _, t := range next.tables {
		for _, w := range b.rows[t.Name] {
			w.table = t
			writes = append(writes, w)
		}
	}
	err := s.applyRows(ctx, writes, next, false)
	if hasState(err, uniqueViolation, exclusionViolation) {
		// A user's unique index sees rows one by one, and two of them may have exchanged their values.
		for _, t := range next.tables {
			if b.rows[t.Name] == nil {
				continue
			}
			if refers := s.target.checkReferrers(ctx, t, true); errors.Is(refers, errReferred) {
				return stopf("%w: drop that constraint or index in PostgreSQL. If rows only exchange their values, %v", err, refers)
			} else if refers != nil {
				return refers
			}
		}
		err = s.applyRows(ctx, writes, next, true)
	}
	if err != nil && !passes(err) {
		if again := s.target.read(ctx); again != nil || s.target.state.dropped != nil || s.target.state.history == "" {
			return errMoved // the next session loads a dropped table again
		}
	}
	if isAboutRows(err) && !hasState(err, uniqueViolation, exclusionViolation, foreignKeyViolation) { // those take two rows
		return s.blame(ctx, writes, err)
	}
	return err
}

// applyRows updates rows in place, unless it is to delete them first.
func (s *session) applyRows(ctx context.Context, writes []write, next state, deletes bool) error {
	t := s.target
	defer t.rollback(ctx)
	if err := t.begin(ctx, readCommitted); err != nil {
		return err
	}
	before, err := t.tallies(ctx)
	if err != nil {
		return err
	}
	parts, err := t.send(ctx, writes, deletes)
	if errors.As(err, new(*unfitError)) {
		return err
	} else if err != nil {
		return fmt.Errorf("writing the changes up to revision %d: %w", next.revision, err)
	}
	own := map[string]int64{}
	for _, p := range parts {
		if err := t.readBack(ctx, p); err != nil {
			return err
		}
		own[p.table.Name] = p.deleted + p.replaced + p.upserted
	}
	return s.commitChecked(ctx, next, before, own, nil)
}

// part has the writes to one table.
type part struct {
	table      *table
	gone, kept columns // keys and rows
	existed    int64   // of those that are gone
	// PostgreSQL reports these numbers of rows.
	deleted, replaced, upserted int64
}

// split encodes writes, which are in the order of their tables.
func split(writes []write) (parts []*part, err error) {
	var p *part
	var e *encoder
	for _, w := range writes {
		if t := w.table; p == nil || p.table != t {
			p, e = &part{table: t, gone: make(columns, len(t.Key)), kept: make(columns, len(t.Columns))}, t.encoder()
			parts = append(parts, p)
		}
		if w.row != nil {
			cells, err := e.row(w.row)
			if err != nil {
				return nil, err
			}
			p.kept.add(cells)
		} else if cells, err := e.keyOf(w.key); err == nil {
			if p.gone.add(cells); !w.isNew {
				p.existed++
			}
		} else if !errors.As(err, new(*unfitError)) { // a row with a key that PostgreSQL can't hold was never there
			return nil, err
		}
	}
	return parts, nil
}

var errWide = errors.New("the changes have too many columns for one statement")

// asOne joins writes to one statement, which returns their numbers of rows. Foreign keys act at its end, so
// they see only states that the group had, whatever the order of the tables.
func asOne(writes []string) string {
	var steps, counts []string
	for i, w := range writes {
		steps = append(steps, fmt.Sprintf("step%d AS (%s RETURNING 1)", i, w))
		counts = append(counts, fmt.Sprintf("(SELECT count(*) FROM step%d)", i)) // the steps run as they are counted
	}
	return "WITH " + strings.Join(steps, ", ") + " SELECT ARRAY[" + strings.Join(counts, ", ") + "]"
}

// send makes all writes with one statement.
func (t *target) send(ctx context.Context, writes []write, deletes bool) ([]*part, error) {
	parts, err := split(writes)
	if err != nil {
		return nil, err
	}
	var args []any
	var steps []string
	var into []*int64
	step := func(count *int64, format string, a ...any) {
		steps, into = append(steps, fmt.Sprintf(format, a...)), append(into, count)
	}
	for _, p := range parts {
		d := p.table
		name, key := t.name(d.Name), d.list("", d.Key)
		if p.gone[0] != nil {
			step(&p.deleted, "DELETE FROM %s WHERE (%s) IN (%s)", name, key, p.gone.query(d, d.Key, &args))
		}
		if p.kept[0] == nil {
			continue
		}
		given := p.kept.query(d, d.all(), &args)
		if deletes {
			step(&p.replaced, "DELETE FROM %s WHERE (%s) IN (SELECT %[2]s FROM (%s) g)", name, key, given)
		}
		step(&p.upserted, "INSERT INTO %s AS mirrored (%s) %s ON CONFLICT (%s) DO %s", name, d.list("", d.all()), given, key, onConflict(d))
	}
	if steps == nil {
		return nil, nil
	} else if len(args) > math.MaxUint16 {
		return nil, errWide
	}
	var counted []int64
	if err := t.QueryRow(ctx, asOne(steps), args...).Scan(&counted); err != nil {
		return nil, err
	}
	for i, n := range counted {
		*into[i] = n
	}
	return parts, t.execAll(ctx, runDeferred)
}

// runDeferred runs the triggers that would otherwise wait for the commit, and so come after the checks.
const runDeferred = "SET CONSTRAINTS ALL IMMEDIATE"

func onConflict(t *table) string {
	var sets []string
	for _, c := range t.Columns {
		if !t.isKey(c.ID) {
			sets = append(sets, fmt.Sprintf("%s = excluded.%[1]s", quote(c.Name)))
		}
	}
	if sets == nil {
		return "NOTHING"
	}
	return "UPDATE SET " + strings.Join(sets, ", ")
}

// readBack checks that each write took effect.
func (t *target) readBack(ctx context.Context, p *part) error {
	d := p.table
	if p.deleted >= p.existed && p.upserted == int64(len(p.kept[0])) {
		if plain, err := t.isPlain(ctx, d); plain || err != nil {
			return err
		}
	}
	if p.deleted < p.existed || p.deleted < int64(len(p.gone[0])) && d.Expires != 0 { // an insert may have replaced an expired row
		if err := t.checkPolicies(ctx, d.Name); err != nil {
			return err
		}
	}
	var args []any
	query := fmt.Sprintf(`SELECT (SELECT count(*) FROM (%[3]s) g JOIN %[1]s m USING (%[2]s))
		+ (SELECT count(*) FROM (%[4]s) g LEFT JOIN %[1]s m USING (%[2]s) WHERE ROW(%[5]s) IS DISTINCT FROM ROW(%[6]s))`,
		t.name(d.Name), d.list("", d.Key), p.gone.query(d, d.Key, &args), p.kept.query(d, d.all(), &args), d.list("g.", d.all()), d.list("m.", d.all()))
	var wrong int64
	if err := t.QueryRow(ctx, query, args...).Scan(&wrong); err != nil || wrong == 0 {
		return err
	}
	return t.differs(ctx, d)
}

// catalogNames turns a result of sqlType into PostgreSQL's spelling.
var catalogNames = strings.NewReplacer("timestamptz", "timestamp with time zone", "(20)", "(20,0)", ", ", ",")

// isPlain reports whether a table has nothing that could change a write, so that counting the rows is proof
// enough. The write has locked the table against such additions.
func (t *target) isPlain(ctx context.Context, d *table) (plain bool, err error) {
	var defined []string
	for _, c := range d.Columns {
		defined = append(defined, c.Name+" "+catalogNames.Replace(sqlType(&c)))
	}
	err = t.QueryRow(ctx, `SELECT NOT (relhastriggers OR relhasrules OR relrowsecurity OR relhassubclass) AND $2::text[] <@ ARRAY(
		SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = c.oid)
		FROM pg_class c WHERE oid = to_regclass($1)`, t.name(d.Name), defined).Scan(&plain)
	return plain, err
}

// columns has the cells of rows as one array for each column, so that one statement takes any number of rows.
type columns [][]pgtype.Text

func (c columns) add(cells [][]byte) {
	for i, cell := range cells {
		c[i] = append(c[i], pgtype.Text{String: string(cell), Valid: cell != nil})
	}
}

// query returns a query for the rows, and appends its arguments.
func (c columns) query(t *table, ids []uint32, args *[]any) string {
	var values, arrays, names []string
	for i, id := range ids {
		*args = append(*args, pgtype.FlatArray[pgtype.Text](c[i]))
		values = append(values, fmt.Sprintf("c%d::%s AS %s", i, sqlType(t.column(id)), quote(t.column(id).Name)))
		arrays, names = append(arrays, fmt.Sprintf("unnest($%d::text[])", len(*args))), append(names, fmt.Sprint("c", i))
	}
	return fmt.Sprintf("SELECT %s FROM ROWS FROM (%s) AS given (%s)", strings.Join(values, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "))
}
