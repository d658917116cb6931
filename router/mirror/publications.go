package mirror

import (
	"context"
	"fmt"
	"strings"
)

// identityPrefix begins the name of an index that the mirror has made for a publication.
const identityPrefix = ownPrefix + "_identity_"

// identifyRows gives each table an identity of rows that its publications accept. It reports whether a
// refused statement is worth repeating.
func (t *target) identifyRows(ctx context.Context) (repeat bool) {
	for _, d := range t.state.tables {
		if !lacksIdentity(t.tryIdentity(ctx, d)) {
			continue
		}
		// The identity must have the columns of each row filter, and none that a column list lacks.
		name, index := t.name(d.Name), ownName("identity")
		filtered, _ := t.texts(ctx, `SELECT DISTINCT ', ' || quote_ident(attname) FROM pg_publication_rel JOIN pg_attribute ON attrelid = prrelid
			WHERE prrelid = to_regclass($1) AND prqual::text LIKE '%:varattno ' || attnum || ' %'`, name) // versions before 15 have no filters
		t.rollback(ctx)
		alter := "ALTER TABLE " + name + " REPLICA IDENTITY "
		for _, statements := range [][]string{
			{alter + "DEFAULT"},
			{alter + "FULL"},
			{fmt.Sprintf("CREATE UNIQUE INDEX %s ON %s (%s%s)", index, name, d.list("", d.Key), strings.Join(filtered, "")), alter + "USING INDEX " + index},
		} {
			if err := t.tryIdentity(ctx, d, statements...); err == nil || passes(err) {
				repeat = true
				break
			}
		}
	}
	return repeat
}

// tryIdentity commits statements if PostgreSQL lets the table's rows change after them.
func (t *target) tryIdentity(ctx context.Context, d *table, statements ...string) error {
	defer t.rollback(ctx)
	t.watch.whole.Store(true)
	err := t.begin(ctx, readCommitted)
	if err == nil && statements != nil {
		err = t.dropIdentity(ctx, d, "")
	}
	if err == nil {
		err = t.execAll(ctx, append(statements, fmt.Sprintf("EXPLAIN DELETE FROM %s; EXPLAIN UPDATE %[1]s SET %s = %[2]s", t.name(d.Name), d.list("", d.Key[:1])))...)
	}
	if err != nil {
		return err
	}
	return t.end(ctx, "COMMIT")
}

// dropIdentity goes back to the key if the mirror's index for publications has a column, or any for "".
func (t *target) dropIdentity(ctx context.Context, d *table, column string) error {
	statements, err := t.texts(ctx, `SELECT DISTINCT format('ALTER TABLE %s REPLICA IDENTITY DEFAULT; DROP INDEX %s', indrelid::regclass, indexrelid::regclass)
		FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey)
		WHERE indrelid = to_regclass($1) AND starts_with(relname, $2) AND $3::text IN ('', attname::text)`, t.name(d.Name), identityPrefix, column)
	if err != nil {
		return err
	}
	return t.execAll(ctx, statements...)
}

// columnLists names the publications that have only some columns of a table, as the end of an advice.
func (t *target) columnLists(ctx context.Context) string {
	t.rollback(ctx)
	names, _ := t.texts(ctx, `SELECT pg_describe_object(p.tableoid, p.oid, 0) FROM pg_publication_rel p JOIN pg_class c ON c.oid = prrelid
		WHERE relnamespace = to_regnamespace($1) AND prattrs IS NOT NULL ORDER BY 1 LIMIT $2`, quote(t.schema), shownAdditions) // the advice holds without them
	if len(names) == 0 {
		return ""
	}
	return ", without a column list. These have one: " + strings.Join(names, ", ")
}
