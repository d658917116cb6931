package exporter

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"strings"
	"testing"
)

// writeColumn writes a table with one column, whose values are given as JSON.
func writeColumn(f Format, kind string, values ...string) error {
	t := &Table{Name: "t", columns: []column{{Name: "v", Type: kind}}, key: []string{"v"}}
	if err := f.begin(t); err != nil {
		return err
	}
	var s splitter
	for _, v := range values {
		cells, err := s.split(t, []byte(`{"_revision":1,"v":`+v+`}`))
		if err == nil {
			err = f.row(t, cells)
		}
		if err != nil {
			return err
		}
	}
	if err := f.end(t); err != nil {
		return err
	}
	return f.finish()
}

func TestSQLValues(t *testing.T) {
	for _, c := range []struct{ kind, value, sqlite, postgres string }{
		{"string", `"a'\\"`, `('a''\');`, `('a''\');`},
		{"string", `"\u0000"`, "X'00'", "column v: PostgreSQL can't store"},
		{"bytes", `"/w=="`, "(X'ff')", `('\xff')`},
		{"uint", `"18446744073709551615"`, "('18446744073709551615')", "NUMERIC(20)"},
		{"json", `"x"`, `('"x"')`, `('"x"')`},
		{"duration", `"0.000000001s"`, "('0.000000001s')", "will round"},
	} {
		for postgres, want := range map[bool]string{false: c.sqlite, true: c.postgres} {
			var out strings.Builder
			if err := writeColumn(SQL(&out, SQLOptions{Postgres: postgres, AcceptLosses: true, Warn: func(s string) { out.WriteString(s) }}), c.kind, c.value); err != nil {
				out.WriteString(err.Error())
			}
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: no %s in\n%s", c.value, want, &out)
			}
		}
	}
}

func TestADumpThatChangesAValueIsRefused(t *testing.T) {
	for _, c := range []struct {
		kind, value string
		postgres    bool
	}{{"duration", `"0.000000001s"`, true}, {"uint", `"18446744073709551615"`, false}} {
		err := writeColumn(SQL(io.Discard, SQLOptions{Postgres: c.postgres}), c.kind, c.value)
		if err == nil || !strings.Contains(err.Error(), "Add --accept-losses") {
			t.Errorf("%s: got %v", c.value, err)
		}
	}
}

func TestXLSXLimits(t *testing.T) {
	var out bytes.Buffer
	f := XLSX(&out)
	f.(*workbook).maxRows = 3
	if err := writeColumn(f, "int", "1", "999999999999999", "1000000000000001", "4"); err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"workbook":          `name="t (2)" sheetId="2" r:id="rId2"/></sheets>`,
		"worksheets/sheet1": "<v>999999999999999</v></c></row></sheetData>",
		"worksheets/sheet2": `>1000000000000001</t></is></c></row><row r="3">`,
	} {
		if got, err := fs.ReadFile(archive, "xl/"+name+".xml"); !strings.Contains(string(got), want) {
			t.Errorf("no %s in %s (%v)", want, got, err)
		}
	}
	for text, fits := range map[string]bool{strings.Repeat("ä", maxCellChars): true, strings.Repeat("😀", maxCellChars/2+1): false} {
		if err := writeColumn(XLSX(io.Discard), "string", `"`+text+`"`); (err == nil) != fits {
			t.Errorf("a cell of %d bytes: %v", len(text), err)
		}
	}
}
