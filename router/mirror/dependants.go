package mirror

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// checkRoom refuses changes that need a name which is taken, or would destroy something of the users.
// PostgreSQL would drop their indexes silently.
func (t *target) checkRoom(ctx context.Context, changes []change) error {
	for _, c := range changes {
		if c.to != nil && !slices.ContainsFunc(changes, func(o change) bool { return o.from != nil && o.from.Name == c.to.Name }) {
			var taken bool
			if err := t.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", t.name(c.to.Name)).Scan(&taken); err != nil {
				return err
			} else if taken {
				return stopf("%s exists, and the mirror didn't create it: rename or drop it, or choose another schema with --schema", t.name(c.to.Name))
			}
		}
		if c.from != nil && c.load {
			if err := t.checkPolicies(ctx, c.from.Name); err != nil {
				return err
			}
		}
		if c.from != nil && c.load && !c.keepsKey() {
			if err := t.checkReferrers(ctx, c.from, false); err != nil {
				return err
			}
		}
		if c.from != nil && c.to == nil {
			if err := t.checkDependants(ctx, c.from, "", true); err != nil {
				return err
			}
		}
		for _, p := range c.columns {
			if p.to == nil || p.retypes() {
				if err := t.checkDependants(ctx, c.from, p.from.Name, p.to == nil); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

var errReferred = errors.New("must be replaced, and these refer to them")

// checkReferrers refuses to delete rows that come back at once, if a foreign key could pass that on or forbid it.
// One without an action doesn't notice what happens within a statement.
func (t *target) checkReferrers(ctx context.Context, to *table, oneStatement bool) error {
	names, err := t.texts(ctx, `SELECT pg_describe_object(tableoid, oid, 0) FROM pg_constraint
		WHERE contype = 'f' AND confrelid = to_regclass($1) AND NOT ($2 AND confdeltype = 'a') ORDER BY 1`, t.name(to.Name), oneStatement)
	if err != nil || len(names) == 0 {
		return err
	}
	return stopf("the rows of %s %w: %s: drop these constraints in PostgreSQL", to.Name, errReferred, strings.Join(names, ", "))
}

// checkDependants names what keeps a table or a column from being dropped, or else from getting another type.
func (t *target) checkDependants(ctx context.Context, of *table, column string, drops bool) error {
	names, err := t.texts(ctx, `SELECT DISTINCT CASE WHEN r.oid IS NULL THEN pg_describe_object(d.classid, d.objid, 0) ELSE pg_describe_object('pg_class'::regclass, r.ev_class, 0) END
		FROM pg_depend d
		LEFT JOIN pg_rewrite r ON d.classid = 'pg_rewrite'::regclass AND r.oid = d.objid
		LEFT JOIN pg_constraint k ON d.classid = 'pg_constraint'::regclass AND k.oid = d.objid
		WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = to_regclass($1) AND d.deptype IN ('n', 'a')
		AND ($2::text = '' OR d.refobjsubid = (SELECT attnum FROM pg_attribute WHERE attrelid = d.refobjid AND attname = $2::text))
		AND ($2::text <> '' OR d.classid <> 'pg_publication_rel'::regclass)
		AND NOT EXISTS (SELECT FROM pg_class c WHERE c.tableoid = d.classid AND c.oid = d.objid AND starts_with(relname, $4))
		AND (k.oid IS NULL OR k.contype NOT IN ('p', 'n'))
		AND ($3 OR d.classid NOT IN ('pg_class'::regclass, 'pg_constraint'::regclass, 'pg_statistic_ext'::regclass))
		ORDER BY 1`, t.name(of.Name), column, drops, identityPrefix)
	if err != nil || len(names) == 0 {
		return err
	}
	what, does, then := "the table "+of.Name, "must be dropped", ""
	if column != "" {
		what = "the column " + of.Name + "." + column
	}
	if !drops {
		does, then = "gets another type", ", and create them again when the mirror has gone on"
	}
	return stopf("%s %s, and these depend on it: %s: drop them in PostgreSQL%s", what, does, strings.Join(names, ", "), then)
}
