package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"lockstep/engine/value"
	"lockstep/router/client"
)

// numberColumn is the key of a proposed table that has no unique column. The import fills it.
const numberColumn = "row_number"

var numberColumns = regexp.MustCompile(`^` + numberColumn + `(_\d+)?$`)

// ErrNumbered refuses the flags for existing rows if the import numbers the rows.
var ErrNumbered = errors.New("the input has no key, so its rows get new numbers, and --upsert and --skip-existing can't find them: leave the flag out")

// numberedKey returns the table's key if an input may leave it to the import, or "".
func (m *Matcher) numberedKey() string {
	if m == nil || len(m.table.Key) != 1 {
		return ""
	}
	key := m.table.Key[0]
	if c := m.table.Columns[key]; !numberColumns.MatchString(key) || c.Type != "int" || c.Default != nil || c.Sequence {
		return ""
	}
	return key
}

// numbering gives each record the number offset plus its position. The numbers are added when a batch
// is sent, so the hash for resuming doesn't depend on them.
type numbering struct {
	column string // empty: the rows aren't numbered
	offset int64
}

// startNumbering continues after the table's highest number, so that no earlier row is met.
func (j *job) startNumbering(ctx context.Context) error {
	if j.Existing != "" && j.Matcher != nil && len(j.columns) > 0 && slices.ContainsFunc(j.Matcher.table.Key, j.omitsSequence) {
		return ErrNumbered
	}
	column := j.Matcher.numberedKey()
	if column == "" || slices.Contains(j.columns, column) {
		return nil
	}
	if j.Existing != "" {
		return ErrNumbered
	}
	j.numbers.column = column
	last, err := j.followHighest(ctx)
	if j.numbers.offset > 0 {
		j.Notify(fmt.Sprintf("the input has no %s, so its rows are added after number %d, even if the table has them already", column, last))
	}
	return err
}

func (j *job) omitsSequence(column string) bool {
	c := j.Matcher.table.Columns[column]
	return c.Sequence && !slices.Contains(j.columns, column) && !slices.Contains(j.columns, c.RenamedFrom)
}

// followHighest lets the next record follow the table's highest number, which it returns.
func (j *job) followHighest(ctx context.Context) (int64, error) {
	column := j.numbers.column
	last, err := j.Highest(ctx, column)
	if err != nil {
		return 0, fmt.Errorf("reading the highest %s: %w", column, err)
	}
	if last > value.MaxSafeInt/2 {
		return 0, fmt.Errorf("%s has reached %d, which is too high to continue: add the column to the input", column, last)
	}
	j.numbers.offset = max(last-j.report.Records, 0)
	return last, nil
}

// taken reports whether a batch met a row that has one of its numbers. That is no fault of its records.
func (n numbering) taken(result *client.ImportResult, err error) bool {
	if n.column == "" || err != nil {
		return n.column != "" && client.HasCode(err, "forbidden") // the row is hidden
	}
	return slices.ContainsFunc(result.Rejected, func(r client.RejectedRow) bool {
		return r.Code == "already_exists" && slices.Equal(r.Columns, []string{n.column})
	})
}

// renumber passes the numbers that another writer has taken meanwhile.
func (j *job) renumber(ctx context.Context) error {
	before := j.numbers.offset
	if _, err := j.followHighest(ctx); err != nil || j.numbers.offset > before {
		return err
	}
	return fmt.Errorf("the next values of %s belong to rows that the caller may not see: use a role that sees all rows, or add the column to the input", j.numbers.column)
}

// appendRow appends the record that follows a position, with its number.
func (n numbering) appendRow(dst, row []byte, position int64) []byte {
	if n.column == "" {
		return append(dst, row...)
	}
	if dst = append(dst, row[0]); row[0] == '{' {
		dst = append(strconv.AppendQuote(dst, n.column), ':')
	}
	if dst = strconv.AppendInt(dst, n.offset+position+1, 10); len(row) > 2 {
		dst = append(dst, ',')
	}
	return append(dst, row[1:]...)
}

// bytes is the most that appendRow adds to a row.
func (n numbering) bytes() int {
	if n.column == "" {
		return 0
	}
	return len(n.column) + len(`"":9007199254740991,`)
}

// IsSequence reports whether a column, which may have been renamed, has a sequence.
func (m *Matcher) IsSequence(column string) bool {
	return m.table.Columns[cmp.Or(m.newNames[column], column)].Sequence
}
