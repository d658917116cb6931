package exporter

import (
	"bufio"
	"io"

	"lockstep/router/columntype"
	"lockstep/router/csvfield"
)

const bufferBytes = 64 << 10

// Format writes one file.
type Format interface {
	begin(t *Table) error
	row(t *Table, cells []cell) error
	end(t *Table) error
	finish() error
	// abort makes the file invalid, because a reader in a pipeline doesn't see the exit code.
	abort()
}

// textFile is what the text formats share.
type textFile struct {
	out     *bufio.Writer
	line    []byte // empty, for reuse
	failure string // ends an incomplete file
}

func newTextFile(w io.Writer, failure string) textFile {
	return textFile{out: bufio.NewWriterSize(w, bufferBytes), failure: failure}
}

// write never splits a line, because the output for a terminal is escaped write by write.
func (f *textFile) write(line []byte) error {
	if f.line = line[:0]; len(line) > f.out.Available() {
		_ = f.out.Flush() // Write repeats its error
	}
	_, err := f.out.Write(line)
	return err
}

func (f *textFile) begin(*Table) error { return nil }
func (f *textFile) end(*Table) error   { return nil }
func (f *textFile) finish() error      { return f.out.Flush() }

func (f *textFile) abort() {
	_ = f.write([]byte(f.failure))
	_ = f.out.Flush() // the export has failed already
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}

type csvFile struct {
	textFile
	guard *csvfield.Guard
}

// CSV writes one table, exactly as the server does.
func CSV(w io.Writer, guard *csvfield.Guard) Format {
	return &csvFile{newTextFile(w, "\"error: the export is incomplete\r\n"), guard}
}

func (f *csvFile) begin(t *Table) error {
	b := f.line
	for i, c := range t.columns {
		b = append(comma(b, i), c.Name...) // an identifier
	}
	return f.write(append(b, "\r\n"...))
}

func (f *csvFile) row(t *Table, cells []cell) error {
	b := f.line
	for i, c := range cells {
		if b = comma(b, i); !c.isNull() {
			b = f.guard.Finish(append(b, c.text...), len(b), columntype.Of(t.columns[i].Type).Text)
		}
	}
	return f.write(append(b, "\r\n"...))
}

type linesFile struct{ textFile }

// JSONLines writes one table, with an object for each row.
func JSONLines(w io.Writer) Format {
	return &linesFile{newTextFile(w, "error: the export is incomplete\n")}
}

func (f *linesFile) row(t *Table, cells []cell) error {
	b := append(f.line, '{')
	for i, c := range cells {
		b = append(append(comma(b, i), '"'), t.columns[i].Name...)
		b = append(append(b, `":`...), c.json...)
	}
	return f.write(append(b, "}\n"...))
}
