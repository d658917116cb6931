package main

import "github.com/spf13/cobra"

// readingFlagNames lists the flags that readingFlags adds.
var readingFlagNames = []string{
	"format", "encoding", "separator", "sheet", "date-order", "decimal", "time-zone",
	"header", "columns", "quotes", "escapes", "null", "keep-spaces", "raw",
}

// readingFlags adds the flags that say how to read a file.
func (r *importRun) readingFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&r.reading.Format, "format", "", "`csv|tsv|jsonl|json|xlsx` (default: detected)")
	f.StringVar(&r.reading.Encoding, "encoding", "", "`NAME` of the encoding, such as utf-8 or windows-1252 (default: detected)")
	f.StringVar(&r.reading.Separator, "separator", "", "the `CHARACTER` between cells, or tab (default: detected)")
	f.StringVar(&r.reading.Sheet, "sheet", "", "`NAME` or number of the sheet; in JSON, the member that holds the rows")
	f.StringVar(&r.reading.DateOrder, "date-order", "", "how to read 03/04/2026: `dmy|mdy|ymd`")
	f.StringVar(&r.reading.Decimal, "decimal", "", "the decimal separator: `point|comma`")
	f.StringVar(&r.reading.TimeZone, "time-zone", "", "`ZONE` of times without an offset: Europe/Berlin, Local or +02:00")
	f.StringVar(&r.reading.Header, "header", "", "whether the input has a header, or its line: `yes|no|short|NUMBER`; R's short one has no cell for the first column")
	f.StringSliceVar(&r.reading.Columns, "columns", nil, "with --header no, the `NAMES` of the input's columns (default: column1,column2,...)")
	f.StringVar(&r.reading.Quotes, "quotes", "", `a quote inside quotes is "" or \", or quotes are text: `+"`double|backslash|none` (default: detected)")
	f.StringVar(&r.reading.Escapes, "escapes", "", "read backslash escapes as a database writes them: `postgres|mysql|none` (default: detected)")
	f.StringArrayVar(&r.reading.Null, "null", nil, "read unquoted cells with this `TEXT` as null, such as NA (repeatable)")
	f.BoolVar(&r.reading.KeepSpaces, "keep-spaces", false, "keep the spaces around unquoted cells")
	f.BoolVar(&r.reading.Raw, "raw", false, "keep the ' that export puts before text that looks like a formula")
}
