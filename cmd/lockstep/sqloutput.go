package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strings"

	"lockstep/router/client"
	"lockstep/router/csvfield"
)

func sqlResultTable(w io.Writer, r *client.SQLResult) error {
	var names []any
	for _, c := range r.Columns {
		names = append(names, strings.ToUpper(plain(strings.Join(strings.Fields(c.Name), " "))))
	}
	t := &table{} // without colours: the values are not statuses
	t.add(names...)
	for _, row := range r.Rows {
		cells := make([]any, len(row))
		for i, v := range row {
			cells[i] = cell(v)
		}
		t.add(cells...)
	}
	return t.write(w)
}

// sqlCSV writes the same CSV as the server. It converts a stream of JSON rows, because only that
// has the code of a late error. encoding/csv can't write null and empty text differently.
func sqlCSV(to io.Writer, rows *client.SQLRows, escape bool) error {
	w := bufio.NewWriterSize(to, 64<<10)
	fields := make([]string, len(rows.Columns))
	for i, c := range rows.Columns {
		fields[i] = csvText(c.Name, escape)
	}
	err := writeWhole(w, strings.Join(fields, ",")+"\r\n")
	for err == nil && rows.Next() {
		for i, v := range rows.Values() {
			fields[i] = csvValue(v, rows.Columns[i].Type, escape)
		}
		err = writeWhole(w, strings.Join(fields, ",")+"\r\n")
	}
	if rows.Err() == nil {
		return w.Flush() // it repeats the error of a failed write
	}
	// The unclosed quote stops a reader in a pipeline, which doesn't see the exit code.
	_ = writeWhole(w, "\"error: the result is incomplete\r\n")
	err = errors.Join(rows.Err(), w.Flush())
	if _, reported := errors.AsType[*client.Problem](err); !reported {
		return exit(exitUnavailable, err)
	}
	return err
}

// writeWhole never splits a line, because an escaper looks at each write separately.
func writeWhole(w *bufio.Writer, line string) error {
	if len(line) > w.Available() {
		_ = w.Flush() // Write repeats its error
	}
	_, err := w.Write([]byte(line))
	return err
}

func csvValue(v json.RawMessage, columnType string, escape bool) string {
	text := string(v)
	if text == "null" {
		return ""
	}
	if v[0] == '"' && columnType != "json" {
		_ = json.Unmarshal(v, &text) // the client has checked it
	}
	isText := columnType == "string" || columnType == "bytes" || columnType == "any" && !negativeNumber.MatchString(text)
	return csvText(text, escape && isText)
}

// negativeNumber also matches the large integers and durations that JSON has as strings.
var negativeNumber = regexp.MustCompile(`^-[0-9.]+(e[-+][0-9]+|s)?$`)

func csvText(text string, escape bool) string {
	return string(csvfield.Finish([]byte(text), 0, escape))
}
