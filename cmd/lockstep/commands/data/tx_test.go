package data

import (
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

func TestAcrossReadsFilesFromWindows(t *testing.T) {
	const want = "{\"parts\": [\r\n{\"group\": \"eu\"}]}"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(want, ""), "\x00") + "\x00"
	for _, file := range []string{want, "\ufeff" + want, utf16} {
		a := &cli.App{In: strings.NewReader(file)}
		doc, first, err := acrossDocument(a, &txFlags{across: "-"})
		if err != nil || first != "eu" || string(doc) != want {
			t.Errorf("%q: got %q, %q, %v", file, doc, first, err)
		}
	}
}

func TestAcrossExplainsABadFile(t *testing.T) {
	for file, want := range map[string]string{
		"":                       "standard input is not JSON: line 1",
		"{\"parts\": [\n{},]\n}": "standard input is not JSON: line 2",
		`[{"group": "eu"}]`:      `write {"parts"`,
		`{"part": []}`:           "standard input needs a list of parts",
	} {
		a := &cli.App{In: strings.NewReader(file)}
		if _, _, err := acrossDocument(a, &txFlags{across: "-"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}
