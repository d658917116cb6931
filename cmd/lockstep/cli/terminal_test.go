package cli

import (
	"bufio"
	"fmt"
	"testing"

	"github.com/creack/pty"
)

func TestCellsShowDifferentValuesDifferently(t *testing.T) {
	for doc, want := range map[string]string{
		`null`: `null`, `"null"`: `"null"`, `""`: `""`, `"\"\""`: `"\"\""`, `"a "`: `"a "`, `"a b"`: `a b`,
		`7`: `7`, `"7"`: `"7"`, `"true"`: `"true"`, `"[]"`: `"[]"`, `"9007199254740993"`: `9007199254740993`,
		`"a\nb"`: `"a\nb"`, `"a\\nb"`: `a\nb`, `"\u001b[2J"`: `"\x1b[2J"`, `"a\u202eb"`: `"a\u202eb"`, `"\u200b"`: `"\u200b"`,
	} {
		if got := Cell([]byte(doc)); got != want {
			t.Errorf("%s: got %s, want %s", doc, got, want)
		}
	}
}

func TestTerminalsGetOnlyOurOwnControlCharacters(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	screen, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	defer tty.Close()
	w := escapedIfTerminal(tty)
	fmt.Fprint(w, "\x1b[2Jä ")
	if err := NewTable(w, "ready").Write(w); err != nil {
		t.Fatal(err)
	}
	got, err := bufio.NewReader(screen).ReadString('\n')
	if want := `\u001b[2Jä ` + colourGood + "ready" + colourOff + "\r\n"; got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
