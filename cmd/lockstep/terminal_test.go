package main

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/creack/pty"
)

func TestCellsShowDifferentValuesDifferently(t *testing.T) {
	for doc, want := range map[string]string{
		`null`: `null`, `"null"`: `"null"`, `""`: `""`, `"\"\""`: `"\"\""`, `"a "`: `"a "`, `"a b"`: `a b`,
		`7`: `7`, `"7"`: `"7"`, `"true"`: `"true"`, `"[]"`: `"[]"`, `"9007199254740993"`: `9007199254740993`,
		`"a\nb"`: `"a\nb"`, `"a\\nb"`: `a\nb`, `"\u001b[2J"`: `"\x1b[2J"`, `"a\u202eb"`: `"a\u202eb"`, `"\u200b"`: `"\u200b"`,
	} {
		if got := cell([]byte(doc)); got != want {
			t.Errorf("%s: got %s, want %s", doc, got, want)
		}
	}
}

func TestErrorsHaveNoControlCharacters(t *testing.T) {
	_, errs := answers(t, func(w http.ResponseWriter, _ *http.Request) {
		refusal(w, http.StatusConflict, "refused", "a\rb\u009b2J")
	}, "tx", "bank", "open")
	if !strings.Contains(errs, `a\u000db\u009b2J`) {
		t.Errorf("got %q", errs)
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
	if err := newTable(w, "ready").write(w); err != nil {
		t.Fatal(err)
	}
	got, err := bufio.NewReader(screen).ReadString('\n')
	if want := `\u001b[2Jä ` + colourGood + "ready" + colourOff + "\r\n"; got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
