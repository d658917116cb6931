package parts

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
