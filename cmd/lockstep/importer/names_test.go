package importer

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/tabular"
)

func TestARevisionBesideTheRowsRevision(t *testing.T) {
	for _, c := range [][2]string{
		{"id,revision,_revision\n1,2,3\n", `[{"id":1,"revision":2}]`},
		{"id,_revision,Revision\n1,2,3\n", `[{"id":1,"revision":3}]`},
		{`{"id": 1, "revision": 2}` + "\n" + `{"id": 2, "_revision": 3}`, `[{"id":1,"revision":2} {"id":2}]`},
	} {
		if _, rows := derive(t, c[0], tabular.Options{}); rows != c[1] {
			t.Errorf("%q: got %s, want %s", c[0], rows, c[1])
		}
	}
}

func TestBytesCanBeTheKey(t *testing.T) {
	if table, _ := derive(t, "id\n\\x6869\n\\x686a\n", tabular.Options{}); table != "id: id bytes" {
		t.Errorf("got %s", table)
	}
}

func TestDoubtsAboutTheHeaderAreNoted(t *testing.T) {
	for _, c := range [][2]string{
		{"id,名前,価格 USD\n1,a,2\n", `"名前" as column2, "価格 USD" as usd. Choose names with flags such as --map "名前=NAME"`},
		{"tags\na|b\na|b\n", "--header no"},
		{"id,Имя,Price ($),\n1,a,2,b\n", ""},
	} {
		var notes []string
		propose(t, c[0]).NoteChoices(func(text string) { notes = append(notes, text) })
		if !strings.Contains(fmt.Sprint(notes), c[1]) || len(notes) != min(len(c[1]), 1) {
			t.Errorf("%q: got %q, want %q", c[0], notes, c[1])
		}
	}
}
