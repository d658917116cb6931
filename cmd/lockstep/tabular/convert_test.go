package tabular

import (
	"strings"
	"testing"
)

func oneCell(column, text string) string {
	return column + "\n\"" + strings.ReplaceAll(text, `"`, `""`) + `"`
}

var conversions = [][3]string{
	{"int", " +007 ", "7"},
	{"int", "12.0", "12"},
	{"int", "12,5", "!expected a whole number"},
	{"int", "−1\u00a0234", "-1234"},
	{"int", "(12,34,567)", "-1234567"},
	{"int", "12,-", "!expected a number…"},
	{"int", "1 2", "!expected a number…"},
	{"int", "-9223372036854775808", `"-9223372036854775808"`},
	{"int", "9223372036854775808", "!…out of range…"},
	{"int", "1.23E+18", "!…lost…"},
	{"int", "1,23457E+11", "!…lost…"},
	{"int", "1.234E+03", "1234"},
	{"int", "1,234", `!line 2, column "int": "1,234" is ambiguous: use --decimal point for 1234, or --decimal comma for 1.234`},
	{"int", "NULL", "null"},
	{"uint", "18446744073709551615", `"18446744073709551615"`},
	{"uint", "-1", "!…negative"},
	{"double", "1'234.5", "1234.5"},
	{"double", "0,123", "0.123"},
	{"double", ".5", "0.5"},
	{"double", "5e-324", "5e-324"},
	{"double", "NaN", "!expected a number…"},
	{"double", "5%", "!expected a number…"},
	{"decimal", "-123456789012345678901234567890123456.70", `"-123456789012345678901234567890123456.70"`},
	{"decimal", "(1.234,50)", `"-1234.50"`},
	{"decimal", "1,234", "!…ambiguous…"},
	{"decimal", "1.23457E+11", "!…lost…"},
	{"decimal", strings.Repeat("9", 39), "!…out of range…"},
	{"decimal", "$1,020.00", `"1020.00"`},
	{"decimal", "-$6.48", `"-6.48"`},
	{"decimal", "$-6.48", `"-6.48"`},
	{"decimal", "($3.50)", `"-3.50"`},
	{"decimal", "$ (3.50)", `"-3.50"`},
	{"decimal", "$.50", `"0.50"`},
	{"decimal", "$ -", `"0"`},
	{"decimal", "-4,20\u00a0€", `"-4.20"`},
	{"decimal", "1.004,20- EUR", `"-1004.20"`},
	{"decimal", "CHF 12'500.25", `"12500.25"`},
	{"decimal", "Fr. 12.–", `"12.00"`},
	{"decimal", "1.200,- €", `"1200.00"`},
	{"decimal", "1'200.–", `"1200.00"`},
	{"decimal", "-$5.00 USD", `"-5.00"`},
	{"decimal", "$-.50", `"-0.50"`},
	{"decimal", "Fr. –.50", "!…minus or a zero…"},
	{"decimal", "-,50 €", "!…minus or a zero…"},
	{"decimal", "Rs.50", `"50"`},
	{"decimal", "R$ 1.234,56", `"1234.56"`},
	{"decimal", "₹12,34,567.50", `"1234567.50"`},
	{"decimal", "$1,020", "!…ambiguous…"},
	{"decimal", "-$-5", "!expected a number…"},
	{"decimal", "($5", "!expected a number…"},
	{"decimal", "$5M", "!expected a number…"},
	{"decimal", "5 kg", "!expected a number…"},
	{"decimal", "50¢", "!expected a number…"},
	{"decimal", "3.50 DR", "!…kind of account…"},
	{"int", "$5", "!…cents…"},
	{"date", "3. März 2026", `"2026-03-03"`},
	{"date", "0001-01-01 00:00:00+02", `"0001-01-01"`},
	{"date", "0000-01-01", "!the year…"},
	{"date", "2026-03-01T23:00:00Z", "!a date has no time…"},
	{"date", "03/04/2026", "!…--date-order…"},
	{"bool", "Yes", "true"},
	{"bool", "FALSCH", "false"},
	{"bool", "2", "!expected true…"},
	{"bytes", "'+w==", `"+w=="`},
	{"bytes", "", `""`},
	{"bytes", "a", "!expected base64…"},
	{"json", `"a"`, `"a"`},
	{"json", "1,2", "!expected JSON…"},
	{"duration", "-0.5s", `"-0.5s"`},
	{"duration", "1h 30m", `"5400s"`},
	{"duration", "25:00:01", `"90001s"`},
	{"duration", "1:30", "!expected a duration…"},
	{"timestamp", "0001-01-01T00:00:00.000000001Z", `"0001-01-01T00:00:00.000000001Z"`},
	{"timestamp", "2026-04-03 10:00:00.5+02", `"2026-04-03T08:00:00.5Z"`},
	{"timestamp", "20260403", `"2026-04-03T00:00:00Z"`},
	{"timestamp", "April 3rd, 2026 12:05 AM UTC", `"2026-04-03T00:05:00Z"`},
	{"timestamp", "Fri, 03 Apr 2026 10:00:00 GMT", `"2026-04-03T10:00:00Z"`},
	{"timestamp", "3. März 2026", `"2026-03-03T00:00:00Z"`},
	{"timestamp", "4/4/2026 3pm GMT", `"2026-04-04T15:00:00Z"`},
	{"timestamp", "2026-04-03 10:00", "!…is ambiguous: use --time-zone UTC…--time-zone Local…"},
	{"timestamp", "2026-04-03 00:00:00", "!…--time-zone…"},
	{"timestamp", "31.12.99", "!the year may be 1999 or 2099; add --first-year…"},
	{"timestamp", "03/04/2026", "!…--date-order dmy for 3 April 2026, or --date-order mdy for 4 March 2026"},
	{"timestamp", "13/04/26", "!…--date-order ymd for 26 April 2013"},
	{"timestamp", "2026-02-29", "!this date doesn't exist"},
	{"timestamp", "2026-04-03 10:00 CST", "!…offset…"},
	{"timestamp", "46115", "!expected a date…"},
}

func TestConversions(t *testing.T) {
	for _, c := range conversions {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			expect(t, readAll(t, strings.NewReader(oneCell(c[0], c[1])), Options{}).rows, "2:"+c[2])
		})
	}
}

func TestMidnightInASheetNeedsAZoneIfItsFormatShowsIt(t *testing.T) {
	const sheet = `<row><c t="inlineStr"><is><t>timestamp</t></is></c></row><row><c s="1"><v>46115</v></c></row>`
	expect(t, readAll(t, strings.NewReader(testWorkbook("", sheet)), Options{}).rows, "2:!…--time-zone…")
}

func TestMidnightAmongOtherTimesNeedsAZoneToo(t *testing.T) {
	const input = "timestamp\n2026-04-03 00:00\n2026-04-03 10:00\n"
	expect(t, readAll(t, strings.NewReader(input), Options{}).rows, "2:!…--time-zone…")
	expect(t, readAll(t, strings.NewReader(input), Options{TimeZone: "UTC"}).rows, `2:"2026-04-03T00:00:00Z" 3:"2026-04-03T10:00:00Z"`)
}

func TestOptions(t *testing.T) {
	berlin := Options{TimeZone: "Europe/Berlin"}
	for _, c := range []struct {
		options     Options
		input, want string
	}{
		{berlin, "timestamp\n2026-03-29 03:00", `2:"2026-03-29T01:00:00Z"`},
		{berlin, "timestamp\n2026-03-29 02:30", "2:!…doesn't exist…"},
		{berlin, "timestamp\n2026-10-25 02:30", "2:!…twice…+02:00 or …+01:00"},
		{Options{TimeZone: "-05:30"}, "timestamp\n2026-01-01", `2:"2026-01-01T05:30:00Z"`},
		{Options{TimeZone: "Berlin"}, "id", "!unknown --time-zone…"},
		{Options{DateOrder: "dmy", FirstYear: 1950}, "date\n1.2.50\n1.2.49\n29.2.00", `2:"1950-02-01" 3:"2049-02-01" 4:"2000-02-29"`},
		{Options{DateOrder: "dmy", FirstYear: 1900}, "date\n29.2.00", "2:!this date doesn't exist"},
		{Options{DateOrder: "mdy", FirstYear: 2000}, "timestamp\n3/4/26\n13/4/26", `2:"2026-03-04T00:00:00Z" 3:!…--date-order is mdy`},
		{Options{Decimal: "comma"}, "double\n1.234", "2:1234"},
		{Options{Decimal: "comma"}, `{"double":1.234}`, "1:1.234"},
		{Options{}, `{"decimal":"1.234"}`, `1:"1.234"`},
		{Options{}, "decimal\n1.234", `2:"1.234"`},
		{Options{}, `{"decimal":0.12345678901234567890}`, `1:"0.12345678901234567890"`},
		{Options{}, "decimal\n$1.50\n2\n€3.00", `2:"1.50" 3:2 4:!…in €, but line 2 is in $…`},
		{Options{}, "decimal\n€1.234", "2:!…ambiguous…"},
		{Options{Decimal: "dot"}, "id", "!unknown --decimal…"},
		{Options{Raw: true}, "name\n'=1", `2:"'=1"`},
		{Options{Encoding: "windows-1251"}, "name\n\xff", `2:"я"`},
		{Options{Format: "tsv"}, "name\na,b", `2:"a,b"`},
		{Options{Name: "empty.jsonl"}, "", ""},
		{Options{Sheet: "b"}, `{"a":[{"id":1}],"b":[{"id":2}]}`, "1:2"},
	} {
		expect(t, readAll(t, strings.NewReader(c.input), c.options).rows, c.want)
	}
}

func TestSpreadsheetsLoseOnlyTheirNoise(t *testing.T) {
	r, err := Open(strings.NewReader("decimal\n"), Options{Type: testType})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for number, want := range map[string]string{
		"0.30000000000000004": "0.3", "-59.96999999999999": "-59.97", "1234567.8900000001": "1234567.89",
		"0.3333333333333333": "", "12345678901200.01": "", "12345678901234568": "",
	} {
		if got, err := r.withoutNoise(&column{}, []byte(number)); string(got) != want {
			t.Errorf("%s: got %s (%v), want %q", number, got, err, want)
		}
	}
}
