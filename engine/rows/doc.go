// Package rows defines the encoding of a table's rows in the store. Rows stay readable after
// schema changes without being rewritten.
//
// A row identifies its columns by number, and numbers are never reused. It also has the
// highest column number that its table had when the row was written, the horizon. So if a row
// does not have a column, the reader knows why: up to the horizon, the column was null.
// Beyond it, the column was added later, and the row has the value that the schema keeps for
// older rows (fill). Columns that were dropped from the schema are skipped.
//
// # The encoding
//
//	byte    format, 1
//	varint  revision that wrote the row
//	varint  horizon
//	then for each column that is not null, ascending by number:
//	varint  difference to the previous number, from 0
//	value   the binary form of package value
//
// [With] can add columns beyond the horizon. The format is then 2, and these columns are
// written even if they are null.
//
// [AppearingAt] adds 0x10 to the format, and after it a varint: the revision from which on
// readers see the row. Transactions across groups write a row before they commit.
//
// Each row has exactly one encoding.
package rows
