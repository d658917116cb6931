package tabular

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
)

type dialectExample struct {
	name               string
	options            Options
	input, rows, notes string
}

func headless(columns string) Options {
	return Options{Header: "no", Columns: strings.Split(columns, ",")}
}

// The examples that are named after a program are written as PostgreSQL 15, MariaDB 10.11, pandas 1.5
// and R 4.2 do by default.
func dialectExamples() []dialectExample {
	mysql, enclosed := headless("id,bytes,name"), headless("id,name")
	mysql.Escapes = "mysql"
	enclosed.Escapes, enclosed.Separator, enclosed.Quotes = "mysql", ",", "backslash"
	const merged = "id\tname\n1\t\"open\n2\tplain\n3\t12\"\n"
	return []dialectExample{
		{"PostgreSQL text", headless("id,name,bytes,double"),
			"1\t\"a\\tb\\r\\n\t\\\\x00ff\t1.5\n2\t\\N\t\\\\x\t\\N\n3\t\t\\N\t\\N\n4\t\\\\N\t\\N\t\\N\n5\t'=1 \t\\N\t\\N\n\\.\n",
			`1:1,"\"a\tb\r\n","AP8=",1.5 2:2,null,"",null 3:3,"",null,null 4:4,"\\N",null,null 5:5,"'=1 ",null,null`, "…--escapes none changes this."},
		{"PostgreSQL text with a header", Options{}, "id\tname\n1\tC:\\\\new\n2\t\\N\n3\ta\\nb\n", `2:1,"C:\\new" 3:2,null 4:3,"a\nb"`, "…--escapes none…"},
		{"PostgreSQL text without nulls", headless("id,name"), "1\tC:\\\\new\n", `1:1,"C:\\new"`, "…--escapes none…"},
		{"PostgreSQL on Windows", Options{Escapes: "postgres"}, "double\tname\r\n1.234\ta\\r\r\n", `2:1.234,"a\r"`, ""},
		{"PostgreSQL CSV", headless("id,name,bytes,duration"), "1,\"a;b\",\\x6869,1 day 02:03:04.5\n2,\\N,,\n",
			`1:1,"a;b","aGk=","93784.5s" 2:2,"\\N",null,null`, `…--null '\N'…`},
		{"MySQL", mysql, "1\tabcd\ta\\\tb\r\\\nc\\01\n2\t\\0\xff\\\\\t\\N\n3\t\\N\tend\r\n",
			`1:1,"YWJjZA==","a\tb\r\nc\u00001" 4:2,"AP9c",null 5:3,null,"end\r"`, ""},
		{"MySQL with quotes", enclosed, "1,\"\\\"a,\\\\\"\n2,\\N\n", `1:1,"\"a,\\" 2:2,null`, ""},
		{"MySQL client", Options{Escapes: "mysql", Null: []string{"NULL"}}, "id\tname\n1\tNULL\n2\t\"a\\tb\n", `2:1,null 3:2,"\"a\tb"`, ""},
		{"a null with an umlaut", Options{Null: []string{"ungültig"}, Encoding: "windows-1252"}, "id,name\n1,ung\xfcltig\n", "2:1,null", ""},
		{"a null from a terminal in Latin-1", Options{Null: []string{"ung\xfcltig"}, Encoding: "latin1"}, "id,name\n1,ung\xfcltig\n", "!--null…can match no cell…", ""},
		{"pandas", Options{}, ",id,duration\n7,1,-1 days +23:00:00\n3,2,\n", `2:"7",1,"-3600s" 3:"3",2,null`, "…left out; --map column1=COLUMN…"},
		{"R write.csv", Options{}, "\"\",\"id\",\"name\"\n\"1\",1e+05,NA\n\"2\",NA,\"NA\"\n", `2:"1",100000,null 3:"2",null,"NA"`, "NA…--null ''…left out…"},
		{"R write.table", Options{}, "\"name\" \"double\"\n\"1\" \"a \\\"b\\\" c\" 1.234\n\"2\" NA NA\n\"3\" \"C:\\new\" 1\n",
			`2:"1","a \"b\" c",1.234 3:"2",null,null 4:"3","C:\\new",1`, "…spaces…--quotes…--header yes…"},
		{"R without row names", Options{}, "\"id\" \"name\"\n1 \"a\"\n", `2:1,"a"`, "…spaces."},
		{"R's exponents without row names", Options{}, "\"id\"\n1e+05\n-1.2e+07\n", "2:100000 3:-12000000", "…exact, as R writes them."},
		{"rounded exponents", Options{}, "id\n1E+05\n1.2e+04\n1.20e+11\n1.23457e+11\n1e+15\n", "2:!…lost… 3:!…lost… 4:!…lost… 5:!…lost… 6:!…lost…", ""},
		{"exponents with few digits", Options{}, "id\n1.6123e+12\n1.23e+08\n", "2:!…lost… 3:!…lost…", ""},
		{"R with one column", Options{}, "\"name\"\n\"1\" \"a\"\n\"2\" NA\n", `2:"1","a" 3:"2",null`, "…"},
		{"R without quotes", Options{Header: "short"}, "id\tname\nx\t1\ta\n", `2:"x",1,"a"`, "…called column1."},
		{"short header in doubt", Options{}, "id,name\n1,Smith,John\n", "2:!…has 3…", "…--header short."},
		{"quoted padding", Options{}, "\"id\",\"name\"\n\"1\",\"7\",\"\"\n", `2:1,"7"`, "Most rows…--header short."},
		{"no shifted rows", Options{}, "id,name\n1,1,a\n2,2,b\n3,3,\n", "2:!… 3:!… 4:!…has 3…", "If the header…--header short."},
		{"quotes of a database", Options{}, "id\tname\n1\t\"a\n2\t\"b\"\n", "!line 2: a quote…--escapes mysql", "…"},
		{"quotes in a missing header", Options{}, "1\t\"a\" b\n", "!line 1: …--header no", ""},

		{"paths", Options{}, "id\tname\n1\tC:\\new\\table\n2\tNA\n\\N\t\\N\n", `2:1,"C:\\new\\table" 3:2,"NA" 4:null,"\\N"`, `…--null NA…--null '\N'…`},
		{"paths without a header", headless("id,name"), "1\tC:\\new\n\\N\tb\n", `1:1,"C:\\new" 2:null,"b"`, "…"},
		{"escapes in doubt", Options{}, "id\tname\n1\t\\\\nas\\temp\n\\N\tdocs\\new\n", `2:1,"\\\\nas\\temp" 3:null,"docs\\new"`, "…Line 2: backslashes stay…--escapes postgres…"},
		{"a letter and a colon in a dump", headless("id,name"), "1\tPlan B:\\nfoo\n2\t\\N\n", `1:1,"Plan B:\\nfoo" 2:2,"\\N"`, "…Line 1: backslashes stay…"},
		{"paths inside text", Options{}, "id\tname\n\\N\tcopy C:\\temp \\\\nas\\backup\n", `2:null,"copy C:\\temp \\\\nas\\backup"`, "…Line 2: backslashes stay…"},
		{"a letter and a colon in doubt", Options{}, "id\tname\n1\tPlan B:\\nfoo\n", `2:1,"Plan B:\\nfoo"`, "…Line 2: backslashes stay…"},
		{"a drive or a question", headless("id,name"), "1\tQ:\\nWhy\n\\N\tb\n", `1:1,"Q:\\nWhy" 2:null,"b"`, "…Line 1: backslashes stay…"},
		{"a dump with a stray backslash", Options{}, "id\tname\n1\ta\\nb\n\\N\t\\d\n", `2:1,"a\\nb" 3:null,"\\d"`, "…Line 2: backslashes stay…"},
		{"a dump of one column", headless("name"), "a\\nb\n", `1:"a\\nb"`, "Line 1: backslashes stay…"},
		{"paths that no database wrote", Options{}, "id\tname\n1\tC:\\new\n2\tC:\\Users\n", `2:1,"C:\\new" 3:2,"C:\\Users"`, "Cells are separated by tabs."},
		{"only null markers", Options{}, "id\tname\n1\t\\N\n", "2:1,null", "…--escapes none keeps…"},
		{"no escapes", Options{Escapes: "none"}, "id\tname\n1\t\\N\n2\ta\\\\b\n", `2:1,"\\N" 3:2,"a\\\\b"`, "…"},
		{"unknown escapes", Options{Escapes: "postgres"}, "name\nC:\\users\n\\012\na\\Nb\na\\", "2:!…`\\u`… 3:!…`\\0`… 4:!…`\\N`… !line 5:…incomplete", ""},
		{"quotes that would merge rows", Options{}, merged, `2:1,"\"open" 3:2,"plain" 4:3,"12\""`, "…--quotes double…"},
		{"quotes that would break rows", Options{}, "id\tname\n1\t\"Go\" on\n2\t\"b\n", `2:1,"\"Go\" on" 3:2,"\"b"`, "…--quotes double…"},
		{"quotes by option", Options{Quotes: "double", Separator: "tab"}, merged, `2:1,"open\n2\tplain\n3\t12"`, ""},
		{"quotes in doubt", Options{}, merged + "4\t\"a\"\n", "!line 2: quotes join…--quotes none…--quotes double…", "…"},
		{"a cell with lines and tabs", Options{}, "id\tname\n1\t\"a\nb\tc\"\n", "!line 2: quotes join…", "…"},
		{"cut inside quotes", Options{}, "id\tname\n1\t\"a", "!line 2: a quote…", "…"},
		{"no quotes", Options{Quotes: "none"}, "id,name\n1,\"a\"\n", `2:1,"\"a\""`, ""},

		{"trimmed", Options{}, "id,name\n 1,a\n2, \n3, b\n", `2:1,"a" 3:2,null 4:3,"b"`, `Line 3: spaces…"name"; --keep-spaces keeps them.`},
		{"spaces kept", Options{KeepSpaces: true}, "id, name\n 1, a \n ,\t\n", `2:1," a " 3:null,"\t"`, ""},
		{"null by option", Options{Null: []string{"-", "name"}}, "id,name\n-,\"-\"\n1,-\n", `2:null,"-" 3:1,null`, ""},
		{"NaN is a value", Options{}, "double,name\nNaN,a\n1,nan\n", `2:!…--null NaN… 3:1,"nan"`, "…--null nan…"},
		{"NaN by option", Options{Null: []string{"NaN"}}, "id,double\n1,NaN\n", "2:1,null", ""},
		{"a row of nulls", Options{}, "id\tname\n\\N\t\\N\n\t\n", "2:null,null", "…"},
		{"a row of nulls with escapes", Options{Escapes: "postgres"}, "name\n\\N\n", "2:null", ""},
		{"a row of nulls by option", Options{Null: []string{"NA"}}, "id,name\nNA,NA\n,\n", "2:null,null", ""},

		{"missing header", Options{}, "1,a\n2,b\n", `2:"2","b"`, "The header looks like a row…--header no."},
		{"years as names", Options{}, "name,2019,2020\na,1,2\n", `2:"a","1","2"`, ""},
		{"no header", Options{Header: "no"}, "1;1,5\n2;2,5\n3\n", `1:"1","1,5" 2:"2","2,5" 3:!there are 2 columns…`, `…";".`},
		{"no header and a quoted separator", Options{Header: "no"}, "1,\"a;b\"\n", `1:"1","a;b"`, ""},
		{"no header and a zero byte", Options{Header: "no", Encoding: "utf-8"}, "1,abc\x00\n", `1:"1","abc\u0000"`, ""},
		{"no header in UTF-16", Options{Header: "no"}, "1\x00,\x00a\x00\n\x00", "!…zero byte…", ""},
		{"UTF-16 by option", Options{Header: "no", Encoding: "utf-16le"}, "1\x00,\x00a\x00\n\x00", `1:"1","a"`, ""},
		{"names without --header no", Options{Columns: []string{"id"}}, "1\n", "!--columns…--header no…", ""},

		{"cut pipe", Options{Piped: true}, "id,name\n1,Car", "!line 2: the input ends without a line end…--whole-input", ""},
		{"pipe without a last line end", Options{Piped: true, WholeInput: true}, "id,name\n1,Car", `2:1,"Car"`, ""},
		{"whole pipe", Options{Piped: true}, "id,name\n1,Carol\n", `2:1,"Carol"`, ""},
		{"compressed pipe", Options{Piped: true}, gzipped("id,name\n1,Carol"), `2:1,"Carol"`, ""},
		{"flags for another format", Options{Null: []string{"NA"}}, `{"name":"NA"}`, `1:"NA"`, "--null has no effect…"},
	}
}

func TestDialects(t *testing.T) {
	for _, e := range dialectExamples() {
		t.Run(e.name, func(t *testing.T) {
			got := readAll(t, iotest.OneByteReader(strings.NewReader(e.input)), e.options)
			expect(t, got.rows, e.rows)
			expect(t, got.notes, e.notes)
		})
	}
}

// Any row may be the only rejected one, so each must be read alike without the others.
func TestRejectedRowsKeepTheirValues(t *testing.T) {
	line := regexp.MustCompile(`^\d+:`)
	for _, e := range dialectExamples() {
		e.options.Type = testType
		r, err := Open(strings.NewReader(e.input), e.options)
		for err == nil {
			var rec *Record
			if rec, err = r.Next(); err != nil || rec.Err != nil {
				continue
			}
			var cells []string
			for i := range rec.Cells {
				b, err := r.AppendJSON(nil, rec, i)
				if err != nil {
					cells = []string{"!" + err.Error()}
					break
				}
				cells = append(cells, string(b))
			}
			file := string(r.AppendRecord(r.AppendHeader(nil), rec))
			got, want := line.ReplaceAllString(readAll(t, strings.NewReader(file), e.options).rows, ""), strings.Join(cells, ",")
			if got != want {
				t.Errorf("%s: %q is read as %s, want %s", e.name, file, got, want)
			}
		}
	}
}

func TestManyNotesHideNoDoubt(t *testing.T) {
	r, err := Open(strings.NewReader("name\n"+strings.Repeat("a\n", aheadRecords)+" Car"), Options{Type: testType})
	for i := range 2 * maxNotes {
		r.note("%d", i)
	}
	for err == nil {
		_, err = r.Next()
	}
	expect(t, strings.Join(r.Notes()[maxNotes:], "\n"), "There are too many notes…--keep-spaces…")
}

func TestSQLDumpsAreNoCSV(t *testing.T) {
	for _, dump := range []string{
		"--\n-- PostgreSQL database dump\n--\n\n\\restrict abc\n\nSET statement_timeout = 0;\n",
		"/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump\n/*!40101 SET NAMES utf8mb4 */;\nDROP TABLE IF EXISTS `t`;\n",
		"PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n",
		"CREATE TABLE t (\n  id,\n  name\n);\n",
		"insert into t values (1,'a');\n",
	} {
		expect(t, readAll(t, strings.NewReader(dump), Options{}).rows, "!the input is an SQL dump…")
	}
	for _, start := range []string{"-- a report", "Create table of contents", "Begin;End", "Set A = 1"} {
		expect(t, readAll(t, strings.NewReader(start+"\nid,name\n1,INSERT INTO t VALUES (1);\n"), Options{}).rows, `3:1,"INSERT…`)
	}
}

func TestWhatDatabasesWriteInCells(t *testing.T) {
	for _, c := range [][3]string{
		{"duration", "10 days", `"864000s"`},
		{"duration", "-3 days +04:00:00", `"-244800s"`},
		{"duration", "-1 days -01:00:00", `"-90000s"`},
		{"duration", "-1 day, 23:00:00", `"-3600s"`},
		{"duration", "P1DT2H", `"93600s"`},
		{"duration", "1 year 2 mons", "!months and years…"},
		{"duration", "106752 days", "!…292 years…"},
		{"bytes", `\x0`, "!…hexadecimal…"},
		{"timestamp", "1880-01-01 00:19:32+00:19:32", `"1880-01-01T00:00:00Z"`},
	} {
		expect(t, readAll(t, strings.NewReader(oneCell(c[0], c[1])), Options{}).rows, "2:"+c[2])
	}
}

func TestCellWithAStringAndAValue(t *testing.T) {
	for cell, want := range map[string]string{
		`<c t="inlineStr"><v>41</v><is><r><t>4</t></r><r><t>2</t></r></is></c>`: `"42"`,
		`<c t="inlineStr"><is><t>42</t></is><v>41</v></c>`:                      `"42"`,
		`<c t="inlineStr"><v>42</v></c>`:                                        `"42"`,
		`<c><v>42</v><is><t>41</t></is></c>`:                                    `"42"`,
	} {
		book := testWorkbook("", fmt.Sprintf(`<row><c t="s"><v>0</v></c></row><row>%s</row>`, cell))
		expect(t, readAll(t, strings.NewReader(book), Options{}).rows, "2:"+want)
	}
}

func TestSheetWithoutAHeader(t *testing.T) {
	book := testWorkbook("", `<row><c><v>1</v></c></row><row><c><v>2</v></c><c t="str"><v>a;b</v></c></row>`)
	got := readAll(t, strings.NewReader(book), Options{Header: "no"})
	expect(t, got.rows, `1:"1",null 2:"2","a;b"`)
	expect(t, readAll(t, strings.NewReader(got.written), Options{Header: "no"}).rows, `2:"1",null 3:"2","a;b"`)
}
