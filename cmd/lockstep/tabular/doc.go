// Package tabular reads tables from files as people and spreadsheets save them: CSV, TSV, JSON Lines,
// JSON and XLSX, optionally compressed with gzip or zstd.
//
// [Open] detects compression, format, separator and header, but never an encoding. [Reader.Next] streams the
// records, and [Reader.AppendJSON] converts a cell to the API's JSON for the type of its column.
//
// The package never guesses silently. [Reader.Notes] reports what it inferred. If a cell has two
// readings, such as 03/04/2026, other cells of its column may decide; otherwise the result is an
// [AmbiguousError]. A column never mixes readings.
//
// Separated values are read with the quotes of RFC 4180, unless an option or the start of the input rules
// that out (dialect.go). Where another dialect would give other values, a note names its flag (doubts.go).
//
// A sheet is read as a person sees it: with its merged cells (merged.go) and number formats (numberformat.go).
// Totals and hidden rows need an option (totals.go). The reader is our own because excelize holds a whole sheet
// in memory to find its merged cells, about 2 KB a row, and its streamed rows have neither types nor formulas.
//
// All decisions depend only on the input and the options. To resume, open the input again with the
// same options, and skip records with Next.
package tabular
