package tabular

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

const (
	sampleBytes   = 1 << 20 // decide format and header
	maxZstdWindow = 256 << 20
	byteOrderMark = "\ufeff"
)

var errTooLong = fmt.Errorf("the record is longer than %d MiB; is a closing quote missing?", MaxRecordBytes>>20)

// window buffers a stream. Unlike bufio.Reader, it grows with a record and never forgets an error.
type window struct {
	in    io.Reader
	buf   []byte
	data  []byte // the unread part of buf
	err   error
	read  int64 // bytes from in
	lines int64 // line ends before data
}

// peek returns the next n bytes, or fewer at the end. It invalidates earlier slices.
func (w *window) peek(n int) []byte {
	if len(w.data) < n && w.err == nil {
		if len(w.buf) < n {
			w.buf = make([]byte, max(n, 64<<10))
		}
		have := copy(w.buf, w.data)
		for have < n && w.err == nil {
			var got int
			got, w.err = w.in.Read(w.buf[have:])
			have += got
			w.read += int64(got)
		}
		w.data = w.buf[:have]
	}
	return w.data[:min(n, len(w.data))]
}

// more reads on, because data holds no complete record.
func (w *window) more() error {
	if len(w.data) > MaxRecordBytes {
		return errTooLong
	}
	if w.err != nil {
		return w.err
	}
	w.peek(min(2*len(w.data), MaxRecordBytes) + 1)
	return nil
}

func (w *window) Read(p []byte) (int, error) {
	if len(w.peek(1)) == 0 {
		return 0, w.err
	}
	n := copy(p, w.data)
	w.data = w.data[n:]
	return n, nil
}

func (w *window) take(n int) []byte {
	taken := w.data[:n]
	w.data = w.data[n:]
	w.lines += countLines(taken)
	return taken
}

func (w *window) hasPrefix(s string) bool { return string(w.peek(len(s))) == s }
func (w *window) atEOF() bool             { return w.err == io.EOF }
func (w *window) offset() int64           { return w.read - int64(len(w.data)) }

// locate adds the current line to a failure.
func (w *window) locate(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("the input is incomplete: %w", err)
	}
	return fmt.Errorf("line %d: %w", w.lines+1, err)
}

func countLines(b []byte) int64 {
	n := bytes.Count(b, []byte("\n"))
	if cr := bytes.Count(b, []byte("\r")); cr > 0 {
		n += cr - bytes.Count(b, []byte("\r\n"))
	}
	return int64(n)
}

// cutLine returns the first line without its end, and the rest.
func cutLine(b []byte) (line, rest []byte) {
	i := bytes.IndexAny(b, "\r\n")
	if i < 0 {
		return b, nil
	}
	if b[i] == '\r' {
		return b[:i], bytes.TrimPrefix(b[i+1:], []byte("\n"))
	}
	return b[:i], b[i+1:]
}

func (r *Reader) decompress() error {
	switch {
	case r.file.hasPrefix("\x1f\x8b"):
		z, err := gzip.NewReader(r.file)
		if err != nil {
			return fmt.Errorf("reading gzip: %w", err)
		}
		r.text = &window{in: z}
	case r.file.hasPrefix("\x28\xb5\x2f\xfd"), r.file.hasPrefix("\x50\x2a\x4d\x18"):
		z, err := zstd.NewReader(r.file, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return fmt.Errorf("reading zstd: %w", err)
		}
		r.text, r.release = &window{in: z}, z.Close
	}
	for magic, what := range map[string]string{
		"\xd0\xcf\x11\xe0":    "an old or encrypted Excel file; save it as XLSX or CSV without a password",
		"SQLite format 3\x00": "an SQLite database; use --sqlite",
		"\xfd7zXZ":            "compressed with xz; decompress it first",
		"BZh91AY":             "compressed with bzip2; decompress it first",
		"PAR1\x15":            "a Parquet file; convert it to CSV",
		"%PDF-":               "a PDF file; save the table as CSV",
		"\xff\xfe\x00\x00":    "in UTF-32; save it as UTF-8",
		"\x00\x00\xfe\xff":    "in UTF-32; save it as UTF-8",
	} {
		if r.text.hasPrefix(magic) {
			return errors.New("the input is " + what)
		}
	}
	return nil
}

var (
	errSQL = errors.New("the input is an SQL dump; load it into its database and export each table as CSV, " +
		"or use --sqlite on an SQLite database (--format csv reads it as CSV anyway)")

	sqlComments  = regexp.MustCompile(`^(?:\s+|--.*|/\*(?s:.*?)\*/;?|\\(?:restrict|connect) .*)*`)
	sqlStatement = regexp.MustCompile(`(?i)^(?:(?:create|drop) (?:\w+ ){0,3}(?:table|database|schema) (?:if (?:not )?exists )?[^\s,;(]+\s*(?:\(|;\s*\n|/\*|with |default |cascade;)` +
		`|insert (?:\w+ ){0,2}into [^\s,;(]+\s*(?:\(|values)|copy .+ from stdin;|(?:set|pragma) [\w.@]+ ?=.*;\s*\n|(?:set names|use) [^\s,;]+;\s*\n|(?:begin|start)(?: transaction)?;\s*\n)`)
)

func startsLikeSQL(sample []byte) bool {
	sample = sample[:min(len(sample), 64<<10)]
	return sqlStatement.Match(sample[len(sqlComments.Find(sample)):])
}

const encodingAdvice = "name the file's encoding with --encoding, such as windows-1252"

// decode makes r.text UTF-8. It never guesses. A byte order mark has priority over the option, so that
// rejected records can be read with the same options.
func (r *Reader) decode() error {
	name := cmp.Or(r.options.Encoding, "utf-8")
	e, err := htmlindex.Get(name)
	if err != nil {
		return fmt.Errorf("unknown --encoding %q; examples are utf-8, utf-16le, windows-1252 and shift_jis", name)
	}
	for mark, marked := range map[string]encoding.Encoding{
		byteOrderMark: unicode.UTF8,
		"\xff\xfe":    unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"\xfe\xff":    unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	} {
		if r.text.hasPrefix(mark) {
			e, r.marked = marked, true
		}
	}
	if r.encoding, err = htmlindex.Name(e); err != nil {
		return err
	}
	if r.encoding != "utf-8" {
		for _, marker := range r.options.Null {
			if !utf8.ValidString(marker) {
				return fmt.Errorf("--null %q can match no cell, because the input is converted from %s to UTF-8 first: use UTF-8 in the terminal or the script",
					marker, r.encoding)
			}
		}
		r.text, r.marked = &window{in: e.NewDecoder().Reader(r.text)}, true
	}
	for r.text.hasPrefix(byteOrderMark) {
		r.text.take(len(byteOrderMark))
	}
	// UTF-16 would pass for UTF-8 with a zero byte after each letter.
	first, _ := cutLine(bytes.TrimLeft(r.text.peek(sampleBytes), "\r\n"))
	if !r.marked && r.options.Encoding == "" && bytes.IndexByte(first, 0) >= 0 {
		return errors.New("the first line has a zero byte, as UTF-16 without a byte order mark has; name the encoding with --encoding utf-16le, utf-16be or utf-8")
	}
	return nil
}
