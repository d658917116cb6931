package importer

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/tabular"
)

// derive returns the key and columns that are proposed for a text, and its first rows as they are imported.
func derive(t *testing.T, text string, o tabular.Options) (table, rows string) {
	t.Helper()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatalf("%.200q: %v", text, err)
		}
	}
	o.Table = "t"
	p, err := Propose(t.Context(), io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), o, nil, nil)
	check(err)
	check(p.Verify(t.Context()))
	document, err := Extend([]byte("{}"), p.Schema())
	check(err)
	m, err := p.Matcher(document, func(string) {})
	check(err)
	f, err := OpenFile(strings.NewReader(text), FileOptions{Options: o, Matcher: m, Size: int64(len(text)), Notify: func(string) {}})
	check(err)
	defer f.Close()
	report, err := Preview(t.Context(), f, "t")
	if check(err); report.Rejected > 0 {
		check(report.Rejections[0])
	}
	table = m.table.Key[0] + ":"
	for _, c := range f.Matches {
		table += " " + c.Column + " " + c.Type
	}
	return table, fmt.Sprintf("%s", report.Rows)
}

func TestADerivedTypeChangesNoValue(t *testing.T) {
	for _, c := range [][3]string{ // cells, type, values
		{"1|-2|NA|", "int", "1|-2|null|null"},
		{"1|007", "string", `"1"|"007"`},
		{"0.10|0.20|3", "decimal", `"0.10"|"0.20"|3`},
		{"13.4|52.520008", "double", "13.4|52.520008"},
		{"1.5|NaN", "string", `"1.5"|"NaN"`},
		{"1|none", "string", `"1"|"none"`},
		{"+4930123|5", "string", `"+4930123"|"5"`},
		{"12E3|5", "string", `"12E3"|"5"`},
		{"1e+3|2.5e-7|.5", "double", `1000|2.5e-7|0.5`},
		{"9007199254740993|1", "int", `"9007199254740993"|1`},
		{"9007199254740993|1.5", "string", `"9007199254740993"|"1.5"`},
		{"18446744073709551615|1", "uint", `"18446744073709551615"|1`},
		{"18446744073709551615|-1", "string", `"18446744073709551615"|"-1"`},
		{"18446744073709551616", "string", `"18446744073709551616"`},
		{"0.10000000000000001", "double", `0.10000000000000001`},
		{"0.1234567890123456789", "string", `"0.1234567890123456789"`},
		{"1.0e-999", "string", `"1.0e-999"`},
		{"1.1|1.10", "string", `"1.1"|"1.10"`},
		{"1,5|1.234,25", "decimal", `"1.5"|"1234.25"`},
		{"1\u00a0234,5|7", "decimal", `"1234.5"|7`},
		{"767|14 888|-1 234 567", "int", "767|14888|-1234567"},
		{"1\u00a0234|12\u202f345|123\u2009456", "int", "1234|12345|123456"},
		{"1 234,5|2 345,5", "decimal", `"1234.5"|"2345.5"`},
		{"612 345 678|698 765 432", "string", `"612 345 678"|"698 765 432"`},
		{"5|012 345", "string", `"5"|"012 345"`},
		{"5|+49 301 234", "string", `"5"|"+49 301 234"`},
		{"12345|123 456", "string", `"12345"|"123 456"`},
		{"5|114 55", "string", `"5"|"114 55"`},
		{"1,234.5|7", "decimal", `"1234.5"|7`},
		{"1,234|5,678", "string", `"1,234"|"5,678"`},
		{"1,5|2.5", "string", `"1,5"|"2.5"`},
		{"192.168.100.200", "string", `"192.168.100.200"`},
		{`"12"|"13"`, "string", `"12"|"13"`},
		{"TRUE|false", "bool", "true|false"},
		{"no|on", "string", `"no"|"on"`},
		{"20260304", "int", "20260304"},
		{"03/04/2026|13/04/2026", "timestamp", `"2026-04-03T00:00:00Z"|"2026-04-13T00:00:00Z"`},
		{"03/04/2026|05/04/2026", "string", `"03/04/2026"|"05/04/2026"`},
		{"13/04/2026|04/13/2026", "string", `"13/04/2026"|"04/13/2026"`},
		{"31.12.45", "string", `"31.12.45"`},
		{"4711-1-2", "string", `"4711-1-2"`},
		{"2026-02-28|2026-02-30", "string", `"2026-02-28"|"2026-02-30"`},
	} {
		text, want := "id;v\n", []string{}
		for i, cell := range strings.Split(c[0], "|") {
			text += fmt.Sprintf("%d;%s\n", i, cell)
			want = append(want, fmt.Sprintf(`{"id":%d,"v":%s}`, i, strings.Split(c[2], "|")[i]))
		}
		if table, rows := derive(t, text, tabular.Options{}); table != "id: id int v "+c[1] || rows != fmt.Sprint(want) {
			t.Errorf("%s: %s %s, want %s %s", c[0], table, rows, c[1], want)
		}
	}
}

func TestTablesAreDerivedFromFiles(t *testing.T) {
	var long strings.Builder
	for i := range 10_001 { // beyond the look-ahead
		fmt.Fprintf(&long, "%d,%d,%d\n", i, i, i)
	}
	for _, c := range [][2]string{
		{"Unit Price ($),in,2024,Größe %,Имя,名前,,Name,Name,name\n1.5,a,b,c,d,e,f,g,h,i\n",
			"in_: unit_price decimal in_ string column_2024 string grosse_percent string imya string column6 string column7 string name_2 string name_3 string name string"},
		{"id,unit_price,angle\n1,0.000125,0.000125\n", "id: id int unit_price decimal angle double"},
		{`{"id": 1, "fee": 0.1}` + "\n", "id: id int fee decimal"},
		{"a,a\n1,2\n", "a: a int a_2 int"},
		{"n,ID\n1,a\n2,b\n", "id: n int id string"},
		{"a,b\n1,\n1,x\n", "row_number: a int b string"},
		{"row_number,b\n1,x\n1,x\n", "row_number_2: row_number int b string"},
		{"at\n2026-01-01T00:00:00Z\n2026-01-01T00:00:00.0Z\n", "row_number: at timestamp"},
		{"a,b,c\n" + long.String() + "0,x,0.5\n", "b: a int b string c decimal"},
		{"Stock\nas of,2026\n\nsku,name,n\na,Nail,1\nb,Nut,2\n", "sku: sku string name string n int"},
		{"a,,c\nx,y,1\nv,w,2\n", "a: a string column2 string c int"},
		{",value\n0,x\n1,y\n", "column1: column1 int value string"},
		{"name\nAnn\n\"Smith, J\"\nBen\n", "name: name string"},
		{"Country,1960,1961\nPeru,1,2\n", "country: country string column_1960 int column_1961 int"},
		{"\"n\"\n\"a\",1\n\"b\",2\n", "column1: column1 string n int"},
		{"\"id\",\"n\"\n\"1\",\"2.5\"\n", "id: id int n decimal"},
		{`{"id": 1, "s": "12", "mix": 1}` + "\n" + `{"id": 2, "mix": "a", "list": [1], "big": [123456789012345678901]}`, "id: id int s string mix json list json big string"},
		{`{"count": 2, "next": null, "page": 1, "results": [{"a": 1}, {"a": 2}]}`, "a: a int"},
	} {
		if table, _ := derive(t, c[0], tabular.Options{}); table != c[1] {
			t.Errorf("%.80q:\n got %s\nwant %s", c[0], table, c[1])
		}
	}
	table, _ := derive(t, "03/04/26;1,234\n", tabular.Options{Header: "no", Separator: ";", DateOrder: "dmy", FirstYear: 2000, Decimal: "point"})
	if want := "column1: column1 timestamp column2 int"; table != want {
		t.Errorf("with flags: got %s, want %s", table, want)
	}
}

func propose(t *testing.T, text string) *Proposal {
	t.Helper()
	p, err := Propose(t.Context(), io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), tabular.Options{Table: "t"}, nil, nil)
	if err == nil {
		err = p.Verify(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAProposalExplainsItsChoices(t *testing.T) {
	const codes = "v: {type: string, optional: true} # text, because the values may be codes; for numbers, change the type in the output of --print-schema\n"
	for _, c := range [][2]string{
		{"id,v\n1,612 345\n2,698 765\n", codes},
		{"id,v\n1,+1 234\n2,5\n", codes},
		{"id,v\n1,012 345\n2,5\n", "# text, to keep leading zeros\n"},
		{"venue,n\na,1\nb,1\n", "key: [venue] # chosen because it is unique in this file; for another key, edit the output of --print-schema\n"},
		{"ID,n\na,1\nb,1\n", "key: [id]\n"},
		{"n\n1\n1\n", "key: [row_number]\n"},
	} {
		if got := string(propose(t, c[0]).Schema()); !strings.Contains(got, c[1]) {
			t.Errorf("%q: the proposal lacks %q:\n%s", c[0], c[1], got)
		}
	}
}

func TestAMatchByADerivedNameIsNoted(t *testing.T) {
	document, err := Extend([]byte("{}"), propose(t, "id,Net price\n1,2\n").Schema())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		text   string
		mapped []string
		create bool
		want   int
	}{
		{text: "ID,Net-Price\n1,2\n", want: 1},
		{text: "ID,Net-Price\n1,2\n", create: true, want: 1},
		{text: `{"id": 1}` + "\n" + `{"id": 2, "Net-Price": 2}`, want: 1},
		{text: "ID,Net-Price\n1,2\n", mapped: []string{"Net-Price=net_price"}},
		{text: "ID,Net Price\n1,2\n"},
		{text: "ID,Net Price\n1,2\n", create: true},
	} {
		var notes []string
		notify := func(text string) { notes = append(notes, text) }
		m, err := NewMatcher(document, "t", c.mapped, nil)
		if c.create {
			m, err = propose(t, c.text).Matcher(document, notify)
		}
		if err != nil {
			t.Fatal(err)
		}
		f, err := OpenFile(strings.NewReader(c.text), FileOptions{Matcher: m, Notify: notify})
		if err != nil {
			t.Fatal(err)
		}
		_, err = Preview(t.Context(), f, "t")
		f.Close()
		if err != nil || len(notes) != c.want || strings.Count(fmt.Sprint(notes), `"Net-Price" as net_price`) != c.want {
			t.Errorf("%+v: notes %q, error %v", c, notes, err)
		}
	}
}

func TestACurrencyInTheHeaderMustBeConfirmed(t *testing.T) {
	document, err := Extend([]byte("{}"), propose(t, "id,Price ($)\n1,2\n").Schema())
	if err != nil {
		t.Fatal(err)
	}
	const euros, advice = "id,Price (€)\n1,2\n", `add --map "Price (€)=price"`
	open := func(mapped ...string) error {
		m, err := NewMatcher(document, "t", mapped, nil)
		if err == nil {
			_, err = OpenFile(strings.NewReader(euros), FileOptions{Matcher: m, Notify: func(string) {}})
		}
		return err
	}
	for _, err := range []error{open(), propose(t, euros).CheckNames(document)} {
		if !strings.Contains(fmt.Sprint(err), advice) {
			t.Errorf("got %v, want %s", err, advice)
		}
	}
	if err := open("Price (€)=price"); err != nil {
		t.Error(err)
	}
}
