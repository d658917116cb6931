package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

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
	ctx, abort := context.WithCancelCause(ctx)
	defer func() {
		if err = orStalled(ctx, err); errors.Is(err, errStalled) {
			err = fmt.Errorf("%w: %w", ErrUnreachable, err)
		}
		abort(nil)
	}()
	t, err := m.open(ctx, abort)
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
	// The mirror may have passed the revision from before the snapshot.
	if now, err := s.present(ctx); err != nil {
		return nil, err
	} else if lost, err := s.hasLost(ctx, t.state, now.Revision, now.Layout.Primaries); err != nil {
		return nil, err
	} else if lost {
		return nil, &HistoryError{Group: m.cfg.Group, History: t.state.consent(now.Layout.History), Revision: t.state.revision}
	}
	report := &client.MirrorReport{Revision: t.state.revision, Present: present.Revision, Equal: true, Tables: []client.MirroredTable{}}
	for _, table := range t.state.tables {
		found, err := s.verifyTable(ctx, t, table)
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
		if err := t.begin(ctx, repeatableRead); err != nil {
			return err
		}
		statements := []string{"SET LOCAL lock_timeout = 0"}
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

func (s *session) verifyTable(ctx context.Context, in *target, t *table) (found client.MirroredTable, err error) {
	before := s.Status().Rows
	staged, err := s.stage(ctx, in, t, in.state.revision, "")
	if err != nil {
		return found, err
	}
	found, err = compare(ctx, in, t, staged, in.state.time)
	found.Table, found.Rows = t.Name, s.Status().Rows-before
	return found, err
}

// compare finds the rows of a table that differ from the staged ones, and drops those.
func compare(ctx context.Context, in *target, t *table, staged string, now time.Time) (found client.MirroredTable, err error) {
	if err := in.checkPolicies(ctx, t.Name); err != nil {
		return found, err
	}
	first, expired := t.list("", t.Key[:1]), "false"
	if t.Expires != 0 { // the group hides such a row before it deletes it
		expired = fmt.Sprintf("g.%s IS NULL AND coalesce(m.%s <= %s, false)", first, quote(t.column(t.Expires).Name), literal(now.UTC().Format(time.RFC3339Nano)))
	}
	rows, _ := in.Query(ctx, fmt.Sprintf(`SELECT count(*) OVER (), json_build_array(%[1]s)::text,
		CASE WHEN m.%[2]s IS NULL THEN 'missing' WHEN g.%[2]s IS NULL THEN 'extra' ELSE 'changed' END
		FROM %[3]s g FULL JOIN %[4]s m USING (%[1]s) WHERE ROW(%[5]s) IS DISTINCT FROM ROW(%[6]s) AND NOT (%[7]s) ORDER BY %[1]s LIMIT %[8]d`,
		t.list("", t.Key), first, staged, in.name(t.Name), t.list("g.", t.all()), t.list("m.", t.all()), expired, shownRows))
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
