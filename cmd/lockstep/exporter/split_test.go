package exporter

import (
	"encoding/json"
	"testing"
)

var splitTable = &Table{columns: []column{{Name: "id", Type: "string"}, {Name: "n", Type: "double"}, {Name: "doc", Type: "json"}}}

func FuzzSplitFindsTheCellsOfARow(f *testing.F) {
	for _, text := range []string{"", "a", `"`, `\`, `a\"`, `","n":1}`, "}", "é\n"} {
		f.Add(text, -1.5e30, true)
		f.Add(text, 7.0, false)
	}
	f.Fuzz(func(t *testing.T, text string, n float64, nests bool) {
		var doc any
		if nests {
			doc = map[string]any{text: []any{text, 1, nil}}
		}
		var values [3][]byte
		for i, v := range []any{text, n, doc} {
			var err error
			if values[i], err = json.Marshal(v); err != nil {
				t.Skip(err)
			}
		}
		row := `{"_revision":1,"id":` + string(values[0]) + `,"n":` + string(values[1]) + `,"doc":` + string(values[2]) + `}`
		var s splitter
		cells, err := s.split(splitTable, []byte(row))
		if err != nil {
			t.Fatal(err)
		}
		for i, c := range cells {
			if string(c.json) != string(values[i]) {
				t.Errorf("cell %d of %s is %s", i, row, c.json)
			}
		}
		if string(cells[0].text) != string([]rune(text)) {
			t.Errorf("the text in %s is %q", row, cells[0].text)
		}
		for n := range len(row) {
			if _, err := s.split(splitTable, []byte(row[:n])); err == nil {
				t.Errorf("%s passes for a row", row[:n])
			}
		}
	})
}

func TestSplitRefusesOtherColumns(t *testing.T) {
	for _, row := range []string{
		`{"_revision":1,"id":"a","n":1}`,
		`{"_revision":1,"id":"a","m":1,"doc":null}`,
		`{"_revision":1,"id":"a","nn":1,"doc":null}`,
		`{"_revision":1,"id":"a","n":,"doc":null}`,
		`{"_revision":1,"id":"a","n":1,"doc":null,"more":1}`,
	} {
		if _, err := new(splitter).split(splitTable, []byte(row)); err == nil {
			t.Errorf("%s passes", row)
		}
	}
}
