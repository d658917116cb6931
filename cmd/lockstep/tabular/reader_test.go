package tabular

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
)

var testTypes = map[string]string{
	"id": "int", "name": "string", "int": "int", "uint": "uint", "double": "double", "bool": "bool",
	"bytes": "bytes", "timestamp": "timestamp", "duration": "duration", "json": "json", "decimal": "decimal", "date": "date",
}

func testType(name string) string { return testTypes[strings.ToLower(name)] }

// result has a line such as `2:1,"a"` for each record. An error starts with "!".
type result struct{ rows, notes, written string }

func readAll(t *testing.T, in io.Reader, o Options) result {
	t.Helper()
	o.Type = testType
	r, err := Open(in, o)
	if err != nil {
		return result{rows: "!" + err.Error()}
	}
	defer r.Close()
	var rows []string
	written := r.AppendHeader(nil)
	for {
		rec, err := r.Next()
		if err != nil {
			if err != io.EOF {
				rows = append(rows, "!"+err.Error())
			}
			return result{strings.Join(rows, " "), strings.Join(r.Notes(), "\n"), string(written)}
		}
		written = r.AppendRecord(written, rec)
		var cells []string
		for i := range r.Columns() {
			b, err := r.AppendJSON(nil, rec, i)
			if err != nil {
				cells = []string{"!" + err.Error()}
				break
			}
			if !json.Valid(b) {
				t.Errorf("%q became invalid JSON: %s", rec.Cells[i].Text, b)
			}
			if rec.Cells[i].Kind == Absent {
				b = []byte("absent")
			}
			cells = append(cells, string(b))
		}
		rows = append(rows, fmt.Sprint(rec.Line, ":", strings.Join(cells, ",")))
	}
}

// expect compares with a pattern in which … stands for any text.
func expect(t *testing.T, got, pattern string) {
	t.Helper()
	parts := strings.Split(pattern+"$", "…")
	rest, ok := strings.CutPrefix(got+"$", parts[0])
	for i := 1; ok && i < len(parts); i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	if !ok {
		t.Errorf("\n got %s\nwant %s", got[max(0, len(got)-600):], pattern)
	}
}

func gzipped(s string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, s)
	_ = w.Close()
	return b.String()
}

func inUTF16(s string, order unicode.Endianness) string {
	s, _ = unicode.UTF16(order, unicode.IgnoreBOM).NewEncoder().String(s)
	return s
}

type example struct{ name, input, rows, notes string }

func examples() []example {
	const file, row = "id,name\n1,Zoë\n", `2:1,"Zoë"`
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	return []example{
		{"plain", file, row, ""},
		{"gzip", gzipped(file), row, ""},
		{"zstd", string(z.EncodeAll([]byte(file), nil)), row, ""},
		{"cut gzip", gzipped(file)[:25], "!…incomplete…", ""},
		{"BOM", byteOrderMark + file, row, ""},
		{"UTF-16", inUTF16(byteOrderMark+file, unicode.LittleEndian), row, ""},
		{"UTF-16 without BOM", inUTF16(file, unicode.BigEndian), "!…zero byte…--encoding utf-16le…", ""},
		{"Windows", "id;name\r\n1;Zo\xeb\r\n", "2:!…--encoding…", `…";".`},
		{"a header from Windows", "id,Gr\xf6\xdfe\n1,2\n", "!line 1: the header isn't valid UTF-8…--encoding…", ""},
		{"two encodings", file + "2,\xeb", row + " 3:!…--encoding…", ""},
		{"CR and tabs", "id\tname\r1\tZoë\r", row, "…tabs."},
		{"sep", "sep=^\nid^name\n1^a,b", `3:1,"a,b"`, "…line 2…"},
		{"title", "\"Report, final\n# name\n\nID|Name\n1|a\n", `5:1,"a"`, "…line 4…"},
		{"empty", "id,name\n\n,\n\"\",\"\"\n1,\n2,\"\"\n", `5:1,null 6:2,""`, ""},
		{"empty key", "name,id\n\"\",\n", `2:"",null`, ""},
		{"quotes", "id,name\n1, \" a\r\n\"\"b\" \n2,\u00a05\" ", `2:1," a\r\n\"b" 4:2,"5\""`, "…--keep-spaces…"},
		{"formulas", "name\n=\"007\"\n'=1\n''-\n'a\n", `2:"007" 3:"=1" 4:"'-" 5:"'a"`, "…--raw…--raw…"},
		{"unnamed", "id,\n1,\n2,x\n", "2:1,null 3:!cell 2…", ""},
		{"padded", "id,name\n1,a,\n", `2:1,"a"`, "Most rows…"},
		{"ragged", "id,name\n1\n2,a,\n3,b", `2:!…has 1… 3:!…has 3… 4:3,"b"`, ""},
		{"unclosed", file + "2,\"a\n3,b\n", row + " !line 3: a quote…", ""},
		{"closed by another row", file + "2,\"a\n3,\"b\"\n", row + " !line 3: a quote…", ""},
		{"inner quote", "name\n\"a\"b\"\nc", `2:!cell 1… 3:"c"`, ""},
		{"nothing", "\n", "!the input is empty", ""},
		{"JSON Lines", "{\"id\":1}\n\n{\"x\":\n{\"name\":\"'=\",\"id\":null}", `1:1,absent 3:!invalid JSON… 4:null,"'="`, ""},
		{"JSON array", "[\r\n{\"id\":\r\n1},\r\n7,{\"id\":1,\"id\":2}]", "2:1 4:!…object… 4:!…duplicate…", ""},
		{"JSON sequence", "{\n\"id\":1}\n{\n\"id\":2}", "1:1 3:2", ""},
		{"JSON wrapper", `{"name":"x","errors":[],"rows":[{"id":1}],"more":false}`, "1:1", `…"rows"…"more" is skipped.`},
		{"JSON column", `{"json":[{"id":1}]}`, `1:[{"id":1}]`, ""},
		{"two lists", `{"a":[{"id":1}],"b":[{"id":2}]}`, "!…--sheet", ""},
		{"cut JSON", `[{"id":1},`, "1:1 !line 1:…incomplete…", ""},
		{"two documents", `[{"id":1}] [{"id":2}]`, "1:1 !line 1: more text…", ""},
		{"point", "double\n1.234\n", "2:1.234", ""},
		{"comma", "id;double\n1;1.234\n2;0,5", "2:1,1234 3:2,0.5", `…decimal comma, because of "0,5" in line 3…`},
		{"mixed marks", "id;double\n1;1.5\n2;0,5\n3;1,234", "2:1,1.5 3:!…line 2… 4:!…ambiguous…", "…"},
		{"order", "timestamp\n03/04/2026\n04/13/2026", `2:"2026-03-04T00:00:00Z" 3:"2026-04-13T00:00:00Z"`, "…month first…line 3…UTC…"},
	}
}

func TestFiles(t *testing.T) {
	for _, e := range examples() {
		t.Run(e.name, func(t *testing.T) {
			got := readAll(t, iotest.OneByteReader(strings.NewReader(e.input)), Options{})
			expect(t, got.rows, e.rows)
			expect(t, got.notes, e.notes)
		})
	}
}

func TestRecordsAreWrittenInTheirDialect(t *testing.T) {
	for input, want := range map[string]string{
		"Title\r\nid;name\r\nx;\"ë\"\r\n1": "id;name\r\nx;\"ë\"\r\n1\r\n",
		"sep=^\nid^name\n1^a":              "sep=^\nid^name\n1^a\n",
		"[{\n \"id\": 1\n}]":               "{ \"id\": 1 }\n",
	} {
		expect(t, readAll(t, strings.NewReader(input), Options{}).written, want)
	}
}

func TestRecordsSpanReads(t *testing.T) {
	long := strings.Repeat("x", sampleBytes)
	for input, want := range map[string]string{
		"name\r\n" + long + strings.Repeat("\r\n\"a\"\"\r\n\"", 3):    `… 3:"a\"\r\n" 5:"a\"\r\n" 7:"a\"\r\n"`,
		`{"rows":[{"name":"` + long + "\"},\r\n" + `{"name":"\"}"}]}`: `…x" 2:"\"}"`,
	} {
		expect(t, readAll(t, iotest.OneByteReader(strings.NewReader(input)), Options{}).rows, want)
	}
	cut := io.MultiReader(strings.NewReader("name\n"+long+"\nhal"), iotest.ErrReader(io.ErrUnexpectedEOF))
	expect(t, readAll(t, cut, Options{}).rows, `…x" !line 3: the input is incomplete…`)
	expect(t, readAll(t, strings.NewReader("name\n\""+strings.Repeat(long, 17)), Options{}).rows, "!line 2:…16 MiB…")
}

func TestSkippedRecordsDecideToo(t *testing.T) {
	input := "id;double\n" + strings.Repeat("1;1\n", aheadRecords) + "1;0,5\n1;1.234\n"
	expect(t, readAll(t, strings.NewReader(input+"1;0.5"), Options{}).rows, "…:1,0.5 10003:1,1234 10004:!…in one way")
	r, err := Open(strings.NewReader(input), Options{Type: testType})
	var rec *Record
	for i := 0; i < aheadRecords+2 && err == nil; i++ {
		rec, err = r.Next()
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := r.AppendJSON(nil, rec, 1); string(got) != "1234" || r.BytesRead() != int64(len(input)) {
		t.Errorf("got %s, %v after %d bytes", got, err, r.BytesRead())
	}
}

// FuzzReader checks that any input gives valid JSON or an error, however it is split into reads.
func FuzzReader(f *testing.F) {
	for _, e := range examples() {
		f.Add(e.input)
	}
	for _, c := range conversions {
		f.Add(oneCell(c[0], c[1]))
	}
	f.Add(testWorkbook("", testSheet))
	f.Fuzz(func(t *testing.T, input string) {
		whole := readAll(t, strings.NewReader(input), Options{})
		if split := readAll(t, iotest.OneByteReader(strings.NewReader(input)), Options{}); split != whole {
			t.Errorf("got %v and %v", whole, split)
		}
	})
}

func BenchmarkRow(b *testing.B) {
	for _, f := range [][3]string{
		{"csv", "id,name,double,bool,timestamp\n", "123456,Some Name,1234.56,true,2026-04-03T10:00:00Z\n"},
		{"german", "id;name;double;bool;timestamp\n", "123456;Some Name;1.234,56;WAHR;13.04.2026 10:00\n"},
		{"jsonl", "", `{"id":123456,"name":"Some Name","double":1234.56,"bool":true,"timestamp":"2026-04-03T10:00:00Z"}` + "\n"},
	} {
		b.Run(f[0], func(b *testing.B) {
			r, err := Open(strings.NewReader(f[1]+strings.Repeat(f[2], b.N)), Options{Type: testType})
			b.ReportAllocs()
			b.ResetTimer()
			for out := []byte(nil); err == nil; {
				var rec *Record
				rec, err = r.Next()
				for i := 0; err == nil && i < len(rec.Cells); i++ {
					out, err = r.AppendJSON(out[:0], rec, i)
				}
			}
			if err != io.EOF {
				b.Fatal(err)
			}
		})
	}
}
