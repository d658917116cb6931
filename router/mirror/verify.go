package mirror

import (
	"context"
	"fmt"
	"strings"

	"lockstep/router/client"
)

// shownRows limits the differing rows that a report lists for each table.
const shownRows = 10

// Verify compares all rows of the target with those of the group, at the target's revision. The mirror may
// run meanwhile, but not in this Mirror, whose Status shows the progress.
func (m *Mirror) Verify(ctx context.Context, source *client.Client) (_ *client.MirrorReport, err error) {
	s := &session{Mirror: m, source: source}
	present, err := s.present(ctx)
	if err != nil {
		return nil, err
	}
	t, err := m.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil && ctx.Err() == nil && t.IsClosed() {
			err = fmt.Errorf("%w: the connection has ended: %w", ErrUnreachable, err)
		}
		t.close()
	}()
	if err := t.snapshot(ctx); err != nil {
		return nil, err
	}
	switch at := t.state; {
	case at.history == "":
		return nil, fmt.Errorf("the schema %s has no mirror, or its first load hasn't ended", t.schema)
	case at.group != m.cfg.Group:
		return nil, fmt.Errorf("the schema %s mirrors the group %s, not %s", t.schema, at.group, m.cfg.Group)
	case at.dropped != nil:
		return nil, fmt.Errorf("the schema %s lacks the table %s: let the mirror run, which loads it again", t.schema, at.dropped[0].Name)
	case at.history != present.Layout.History:
		return nil, &HistoryError{Group: at.group, History: present.Layout.History, Revision: at.revision}
	}
	report := &client.MirrorReport{Revision: t.state.revision, Present: present.Revision, Equal: true, Tables: []client.MirroredTable{}}
	for _, table := range t.state.tables {
		found, err := s.compare(ctx, t, table)
		if isGap(err) {
			return nil, fmt.Errorf("the group no longer has the mirror's revision %d: let the mirror catch up first", t.state.revision)
		} else if err != nil {
			return nil, err
		}
		report.Tables, report.Equal = append(report.Tables, found), report.Equal && found.Differing == 0
	}
	return report, nil
}

// snapshot begins a transaction that sees one revision, and reads its state. A snapshot doesn't
// protect against new definitions, so the tables are locked before it is taken.
func (t *target) snapshot(ctx context.Context) error {
	for {
		if err := t.read(ctx); err != nil {
			return err
		}
		before := t.state.tables
		statements := []string{"BEGIN ISOLATION LEVEL REPEATABLE READ", "SET LOCAL lock_timeout = 0"}
		for _, table := range before {
			statements = append(statements, "LOCK "+t.name(table.Name)+" IN ACCESS SHARE MODE")
		}
		if err := t.execAll(ctx, statements...); err != nil {
			return err
		}
		if err := t.read(ctx); err != nil || sameTables(before, t.state.tables) {
			return err
		}
		t.rollback(ctx)
	}
}

func (s *session) compare(ctx context.Context, in *target, t *table) (found client.MirroredTable, err error) {
	found.Table = t.Name
	before := s.Status().Rows
	staged, err := s.stage(ctx, in, t, in.state.revision, false)
	if err != nil {
		return found, err
	}
	found.Rows = s.Status().Rows - before
	of := func(alias string, ids []uint32) string { return alias + strings.Join(t.names(ids), ", "+alias) }
	first, expired := t.names(t.Key)[0], "false"
	if t.Expires != 0 { // the group hides such a row before it deletes it
		expired = fmt.Sprintf("g.%s IS NULL AND coalesce(m.%s <= (SELECT time FROM %s), false)", first, quote(t.column(t.Expires).Name), in.name(positionTable))
	}
	rows, _ := in.Query(ctx, fmt.Sprintf(`SELECT count(*) OVER (), json_build_array(%[1]s)::text,
		CASE WHEN m.%[2]s IS NULL THEN 'missing' WHEN g.%[2]s IS NULL THEN 'extra' ELSE 'changed' END
		FROM %[3]s g FULL JOIN %[4]s m USING (%[1]s) WHERE ROW(%[5]s) IS DISTINCT FROM ROW(%[6]s) AND NOT (%[7]s) ORDER BY %[1]s LIMIT %[8]d`,
		of("", t.Key), first, staged, in.name(t.Name), of("g.", t.all()), of("m.", t.all()), expired, shownRows))
	defer rows.Close()
	for rows.Next() {
		var d client.DifferingRow
		if err := rows.Scan(&found.Differing, &d.Key, &d.Is); err != nil {
			return found, err
		}
		found.Examples = append(found.Examples, d)
	}
	if err := rows.Err(); err != nil {
		return found, fmt.Errorf("comparing the table %s: %w", t.Name, err)
	}
	return found, in.execAll(ctx, "DROP TABLE "+staged)
}
