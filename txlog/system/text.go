package system

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\ufeff"

// ctrlZ ends the files of some programs on Windows, such as copy.
const ctrlZ = "\x1a"

// readAheadBytes is large, because it also limits the batches of those who send lines as they arrive.
const readAheadBytes = 256 << 10

// maxHeldBytes limits how much of a line a reader checks before it passes on the beginning.
const maxHeldBytes = 4 << 20

// EncodingError says why input can't be read as text.
type EncodingError struct {
	Line   int    // from 1
	Detail string // the cause and the remedy
}

func (e *EncodingError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Detail) }

// ReadText reads a whole file as [NewTextReader] does. Its errors name the file.
func ReadText(name string, maxBytes int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadTextFrom(f, name, maxBytes)
}

// ReadTextFrom is [ReadText] for an open file.
func ReadTextFrom(in io.Reader, name string, maxBytes int) ([]byte, error) {
	raw, err := readAtMost(in, name, maxBytes)
	if err != nil {
		return nil, err
	}
	text, err := DecodeText(raw)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return text, nil
}

// ReadPEM is [ReadText] for certificates and keys. It returns a file that is no text as it is, because PEM
// allows any bytes around its blocks.
func ReadPEM(name string, maxBytes int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := readAtMost(f, name, maxBytes)
	if err != nil {
		return nil, err
	}
	text, err := DecodeText(raw)
	if err != nil {
		return bytes.TrimPrefix(raw, []byte(byteOrderMark)), nil // a mark would hide the first block
	}
	return text, nil
}

func readAtMost(in io.Reader, name string, maxBytes int) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(in, int64(maxBytes)+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > maxBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, maxBytes)
	}
	return raw, nil
}

// DecodeText is [NewTextReader] for bytes. The result may share their memory.
func DecodeText(raw []byte) ([]byte, error) {
	if isText(raw) {
		return bytes.TrimSuffix(bytes.TrimLeft(raw, byteOrderMark), []byte(ctrlZ)), nil
	}
	return io.ReadAll(NewTextReader(bytes.NewReader(raw)))
}

func isText(raw []byte) bool { return utf8.Valid(raw) && bytes.IndexByte(raw, 0) < 0 }

// NewTextReader returns text as UTF-8 without a byte order mark or a final Ctrl-Z. The input is UTF-8, or
// UTF-16 with a mark. The reader never guesses: it fails with an [EncodingError] before a line that has anything else.
// It returns each line as soon as that has ended, and keeps the line ends.
func NewTextReader(in io.Reader) io.Reader {
	return &textReader{in: bufio.NewReaderSize(in, readAheadBytes)}
}

// NewLineReader is [NewTextReader], but CR LF and CR become LF.
func NewLineReader(in io.Reader) io.Reader {
	return &textReader{in: bufio.NewReaderSize(in, readAheadBytes), unixEnds: true}
}

// UnixLines returns a text in which CR LF and CR have become LF.
func UnixLines(text []byte) []byte {
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}

// ScanLines is a [bufio.SplitFunc] for lines that end with LF, CR LF or CR. They keep their ends.
func ScanLines(data []byte, atEOF bool) (n int, line []byte, err error) {
	n = bytes.IndexAny(data, "\r\n") + 1
	switch {
	case n == 0 && atEOF && len(data) > 0:
		n = len(data)
	case n == 0:
		return 0, nil, nil
	case data[n-1] == '\n':
	case n < len(data) && data[n] == '\n':
		n++
	case n == len(data) && !atEOF: // LF may follow
		return 0, nil, nil
	}
	return n, data[:n], nil
}

type textReader struct {
	in        *bufio.Reader
	unixEnds  bool
	converted bool // from UTF-16

	line     int  // of the next character; 0 until the encoding is known
	previous rune // 0 at the beginning
	decoded  bytes.Buffer
	ready    int // how many of the decoded bytes may be returned
	err      error
}

func (r *textReader) Read(p []byte) (int, error) {
	if r.line == 0 {
		r.line = 1
		r.err = r.begin()
	}
	// Take all that has arrived, because callers send it in batches, but wait only for the first line.
	for r.err == nil && (r.ready == 0 || r.ready < len(p) && r.hasArrived()) {
		r.err = r.decode()
	}
	if errors.Is(r.err, io.EOF) {
		r.ready = r.decoded.Len()
	}
	if r.ready == 0 {
		return 0, r.err
	}
	n := copy(p, r.decoded.Next(min(r.ready, len(p))))
	r.ready -= n
	return n, nil
}

// hasArrived reports whether the next character can be read without waiting.
func (r *textReader) hasArrived() bool {
	waiting, _ := r.in.Peek(r.in.Buffered())
	return utf8.FullRune(waiting)
}

// begin lets the library decode UTF-16. That waits for three bytes, which a short first line must not do.
func (r *textReader) begin() error {
	const lowestMark = 0xfe // UTF-8 has no byte from this one on
	head, err := r.in.Peek(1)
	if err == nil && head[0] >= lowestMark {
		r.in = bufio.NewReaderSize(transform.NewReader(r.in, unicode.BOMOverride(transform.Nop)), readAheadBytes)
		r.converted = true
	}
	return err
}

func (r *textReader) refuse(cause string) error {
	return &EncodingError{Line: r.line, Detail: "this is not UTF-8 text: " + cause + "; save it as UTF-8"}
}

// decode moves at least one character from the input to r.decoded.
func (r *textReader) decode() error {
	c, err := r.next()
	switch {
	case err != nil:
		return err
	case c == 0:
		return r.refuse("it has a zero byte, like UTF-16 without a byte order mark, UTF-32 or a binary file")
	case c == rune(ctrlZ[0]) && r.atEnd():
		return io.EOF
	case c == '\ufeff' && r.previous == 0:
	case c == '\r' || c == '\n':
		r.endLine(c)
	default:
		r.previous = c
		r.decoded.WriteRune(c)
		r.copyASCII()
	}
	if r.decoded.Len() > maxHeldBytes {
		r.ready = r.decoded.Len()
	}
	return nil
}

func (r *textReader) atEnd() bool {
	_, err := r.in.Peek(1)
	return errors.Is(err, io.EOF)
}

// copyASCII is the fast path for the inside of a line.
func (r *textReader) copyASCII() {
	waiting, _ := r.in.Peek(r.in.Buffered())
	n := 0
	for n < len(waiting) && ' ' <= waiting[n] && waiting[n] < utf8.RuneSelf {
		n++
	}
	r.decoded.Write(waiting[:n])
	_, _ = r.in.Discard(n) // they are buffered
}

func (r *textReader) endLine(c rune) {
	secondHalf := r.previous == '\r' && c == '\n'
	if !secondHalf {
		r.line++
	}
	if !r.unixEnds {
		r.decoded.WriteRune(c)
	} else if !secondHalf {
		r.decoded.WriteByte('\n')
	}
	r.previous, r.ready = c, r.decoded.Len()
}

func (r *textReader) next() (rune, error) {
	c, size, err := r.in.ReadRune()
	switch {
	case c == 0x0a0d && r.converted: // no character, but the bytes CR LF, with which cmd ends a line that it appends
		return 0, r.refuse("it is UTF-16 to which text in another encoding was appended")
	case c != utf8.RuneError:
	case size == 1:
		_ = r.in.UnreadRune() // it follows ReadRune
		wrong, _ := r.in.ReadByte()
		return 0, r.refuse(fmt.Sprintf("the byte 0x%02X suggests Windows-1252 (Latin-1) or another old encoding", wrong))
	case r.converted: // the library has replaced what it couldn't read
		return 0, r.refuse("it is UTF-16 with a damaged character")
	}
	return c, err
}
