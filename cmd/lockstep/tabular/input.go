package tabular

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/htmlindex"
)

const (
	sampleBytes   = 1 << 20 // decide encoding, format and header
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

// decode makes r.text UTF-8. A byte order mark has priority over the option, so that rejected records
// can be read with the same options.
func (r *Reader) decode() error {
	var asked, name string
	if r.options.Encoding != "" {
		e, err := htmlindex.Get(r.options.Encoding)
		if err != nil {
			return fmt.Errorf("unknown --encoding %q; examples are utf-8, utf-16le, windows-1252 and shift_jis", r.options.Encoding)
		}
		asked, _ = htmlindex.Name(e)
	}
	for mark, marked := range map[string]string{byteOrderMark: "utf-8", "\xff\xfe": "utf-16le", "\xfe\xff": "utf-16be"} {
		if r.text.hasPrefix(mark) {
			name, r.marked = marked, true
		}
	}
	if name != "" && name != cmp.Or(asked, "utf-8") {
		r.note("The encoding is %s, as the byte order mark says.", strings.ToUpper(name))
	}
	if name = cmp.Or(name, asked); name == "" {
		if name = detectEncoding(r.text.peek(sampleBytes), r.options.Header != "no"); name != "utf-8" {
			r.note("The input isn't UTF-8 and is read as %s. If letters look wrong, use --encoding.", name)
		}
	}
	if r.encoding = name; name != "utf-8" {
		for _, marker := range r.options.Null {
			if !utf8.ValidString(marker) {
				return fmt.Errorf("--null %q can match no cell, because the input is converted from %s to UTF-8 first: use UTF-8 in the terminal or the script", marker, name)
			}
		}
		e, err := htmlindex.Get(name)
		if err != nil {
			return err
		}
		r.text, r.marked = &window{in: e.NewDecoder().Reader(r.text)}, true
	}
	for r.text.hasPrefix(byteOrderMark) {
		r.text.take(len(byteOrderMark))
	}
	return nil
}

func detectEncoding(sample []byte, header bool) string {
	// Only the header counts, because values may contain zero bytes. Without one, it takes many.
	first, _ := cutLine(bytes.TrimLeft(sample, "\r\n"))
	if n := bytes.Count(first, []byte{0}); n > 0 && (header || 4*n > len(first)) {
		var zeros [2]int
		for i, c := range sample {
			if c == 0 {
				zeros[i%2]++
			}
		}
		if zeros[0] > zeros[1] {
			return "utf-16be"
		}
		return "utf-16le"
	}
	good, bad := 0, 0
	closers, open := 0, false // in windows-1252, é, a no-break space and » are valid UTF-8 by chance
	cut := len(sample) == sampleBytes
	for len(sample) > 0 && (!cut || utf8.FullRune(sample)) {
		c, n := utf8.DecodeRune(sample)
		if n > 1 {
			good++
		} else if c == utf8.RuneError {
			bad++
		}
		switch last := sample[n-1]; {
		case open && n > 1 && (last == 0xbb || last == 0xa0 && bytes.HasPrefix(sample[n:], []byte{0xbb})):
			closers, open = closers+1, false
		case n == 1:
			open = last == 0xab || open && last != 0xbb && last != '\n' && last != '\r'
		}
		sample = sample[n:]
	}
	if bad > 20*good || good > 0 && good == closers { // other encodings are rarely valid UTF-8 by chance
		return "windows-1252"
	}
	return "utf-8"
}
