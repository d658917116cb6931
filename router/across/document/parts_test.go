package document

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/program"
)

// second returns a document whose second part has these fields.
func second(fields string) string {
	return `{"parts": [{"group": "eu", "procedure": "p", "as": "paid"}, {"group": "us", "procedure": "q", ` + fields + `}]}`
}

func TestErrorsNameTheirPlace(t *testing.T) {
	var p Parser
	for _, c := range [][2]string{
		{`{"parts": []}`, "/parts"},
		{`{"parts": {}}`, "/parts"},
		{`{"parts": [` + strings.Repeat("{},", maxParts) + `{}]}`, "/parts"},
		{`{"parts": [null]}`, "/parts/0"},
		{`{"parts": [{"steps": []}]}`, "/parts/0/group"},
		{`{"parts": [], "steps": []}`, "/steps"},
		{`{"parts": [], "id": ""}`, "/id"},
		{`{"parts": [], "hold": "301s"}`, "/hold"},
		{`{"parts": [], "hold": 30}`, "/hold"},
		{second(`"steps": []`), "/parts/1"},
		{second(`"body": "pass"`), "/parts/1"},
		{`{"parts": [{"group": "a", "body": "pass", "steps": []}]}`, "/parts/0"},
		{`{"parts": [{"group": "a", "body": "pass"}, {"body": "pass"}]}`, "/parts/1/group"},
		{second(`"group": "again"`), "/parts/1/group"},
		{second(`"over": {}`), "/parts/1/over"},
		{second(`"barrier": true`), "/parts/1/barrier"},
		{second(`"as": "paid"`), "/parts/1/as"},
		{second(`"as": "in"`), "/parts/1/as"},
		{second(`"as": "own", "with": {"n": "own"}`), "/parts/1/with/n"},
		{second(`"with": {"n": "1 + 'a'"}`), "/parts/1/with/n"},
		{second(`"with": {"n": "1"}, "params": {"n": 1}`), "/parts/1/with/n"},
	} {
		if _, r := p.Parse([]byte(c[0])); !Has([]byte(c[0])) || r == nil || r.Errors[0].Pointer != c[1] {
			t.Errorf("%s: got %v, want an error at %s", c[0], r, c[1])
		}
	}
	if Has([]byte(`{"procedure": "parts", "params": {"parts": []}}`)) {
		t.Error("an ordinary transaction has parts")
	}
}

func TestWithComputesParams(t *testing.T) {
	d, r := new(Parser).Parse([]byte(second(`"params": {"id": 18446744073709551615}, "with": {"n": "60 / paid.amount"}`)))
	if r != nil {
		t.Fatal(r)
	}
	part := d.Parts[1]
	doc, err := part.Document([][]byte{[]byte(`{"amount": 30}`)})
	if string(doc) != `{"params":{"id":18446744073709551615,"n":2},"procedure":"q"}` || !slices.Equal(part.Needs, []int{0}) {
		t.Errorf("got %s, %v, needs %v", doc, err, part.Needs)
	}
	var abort *program.Abort
	if _, err := part.Document([][]byte{[]byte(`{"amount": 0}`)}); !errors.As(err, &abort) || abort.Step != "with.n" {
		t.Errorf("division by zero: %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(second(`"with": {"n": "paid.map(x, x + 1)"}`), "[1]")
	f.Add(second(`"with": {"n": "sum(paid.lines.map(l, l.price + paid.fee))"}`), string(quote.Append(nil)))
	var p Parser
	f.Fuzz(func(t *testing.T, doc, result string) {
		d, r := p.Parse([]byte(doc))
		if r != nil {
			return
		}
		for i, part := range d.Parts {
			var abort *program.Abort
			if _, err := part.Document(slices.Repeat([][]byte{[]byte(result)}, i)); err != nil && !errors.As(err, &abort) {
				t.Error(err)
			}
		}
	})
}

func TestDoublesStayDoublesAndMixWithInts(t *testing.T) {
	const paid = `{"total": 10.0, "people": 4.0, "count": 4, "list": [1, 2.0, 2.5], "big": "9007199254740993", "at": "2026-01-02T03:04:05Z"}`
	for source, want := range map[string]string{
		"paid.total / paid.people":          "2.5",
		"paid.total / paid.count":           "2.5",
		"paid.total / 4 + 1":                "3.5",
		"paid.count * 0.5 - 1":              "1",
		"10 / paid.count":                   "2",
		"paid.total % 3":                    "1",
		"paid.list[paid.people - 2]":        "2.5",
		"'abcde'.substring(paid.people)":    `"e"`,
		"sum(paid.list)":                    "5.5",
		"math.least(paid.total, 11) / 4":    "2.5",
		"math.greatest(paid.total, 12) + 1": "13",
		"paid.total == 10":                  "true",
		"paid.total in [10]":                "true",
		"(true ? paid.total : 0) / 4":       "2.5",
		"coalesce(paid.total, 0) / 4":       "2.5",
		"[paid.total, 1][0] / 4":            "2.5",
		"string(paid.total)":                `"10"`,
		"[paid.big, paid.at]":               `["9007199254740993","2026-01-02T03:04:05Z"]`,
		"int(paid.big) + 1":                 "9007199254740994",
	} {
		d, r := new(Parser).Parse([]byte(second(`"with": {"n": "` + source + `"}`)))
		if r != nil {
			t.Errorf("%s: %v", source, r)
			continue
		}
		if doc, err := d.Parts[1].Document([][]byte{[]byte(paid)}); !strings.Contains(string(doc), `{"n":`+want+`}`) {
			t.Errorf("%s: got %s, %v, want %s", source, doc, err, want)
		}
	}
}
