package main

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether a character can move the cursor, begin a command to the terminal, or
// reorder the text after it.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069
}

// escaper escapes all control characters except tabs and line ends. It uses JSON's notation, so
// that JSON keeps its meaning.
type escaper struct{ to io.Writer }

func (e escaper) Write(text []byte) (int, error) {
	out := make([]byte, 0, len(text))
	for rest := text; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if isControl(r) && r != '\n' && r != '\t' && !bytes.HasPrefix(rest, []byte("\r\n")) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
	if _, err := e.to.Write(out); err != nil {
		return 0, err
	}
	return len(text), nil
}

// escaped returns a writer that escapes control characters.
func escaped(w io.Writer) io.Writer { return escaper{w} }

// escapedIfTerminal protects a terminal from everything that commands print. Files and pipes may
// receive binary data.
func escapedIfTerminal(w io.Writer) io.Writer {
	if isInteractive(w) {
		return escaper{w}
	}
	return w
}

// unescaped returns the writer for our own colours and cursor movements.
func unescaped(w io.Writer) io.Writer {
	if e, ok := w.(escaper); ok {
		return unescaped(e.to)
	}
	return w
}
