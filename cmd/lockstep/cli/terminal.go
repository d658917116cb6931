package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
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

// Escaped returns a writer that escapes control characters.
func Escaped(w io.Writer) io.Writer { return escaper{w} }

// escapedIfTerminal protects a terminal from everything that commands print. Files and pipes may
// receive binary data.
func escapedIfTerminal(w io.Writer) io.Writer {
	if IsInteractive(w) {
		return escaper{w}
	}
	return w
}

// Unescaped returns the writer for our own colours and cursor movements.
func Unescaped(w io.Writer) io.Writer {
	switch w := w.(type) {
	case escaper:
		return Unescaped(w.to)
	case *screen:
		return Unescaped(w.Writer)
	}
	return w
}

// IsInteractive reports whether a stream is a terminal. /dev/null is not.
func IsInteractive(stream any) bool {
	if w, ok := stream.(io.Writer); ok {
		stream = Unescaped(w)
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// IsTerminal reports whether w supports colours and cursor movement.
func IsTerminal(w io.Writer) bool {
	f, ok := Unescaped(w).(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && os.Getenv("TERM") != "dumb"
}

// Plain escapes control characters, so that data can't move the cursor or change a title.
func Plain(text string) string {
	if strings.IndexFunc(text, isControl) < 0 {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		switch {
		case !isControl(r):
			b.WriteRune(r)
		case r <= unicode.MaxLatin1:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

// CanAsk reports whether a person can answer. A background job would be stopped by reading.
func (a *App) CanAsk() bool {
	in, ok := a.In.(*os.File)
	return ok && IsInteractive(a.Err) && inForeground(in)
}
