package document

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"lockstep/engine/across/participant"
)

var quote = participant.Result{
	JSON: []byte(`{"net": "100", "fee": "9.50", "same": "100.00", "none": null, "n": 2, "zip": "10", "doc": {"tips": ["1", "0.25"]}, "day": "2026-03-01", "due": "2026-03-31",
		"at": "2026-03-01T10:00:00Z", "soon": "2026-03-01T10:00:00.5Z", "short": "90s", "long": "100s", "big": "9007199254740993", "raw": "YQ==",
		"pairs": [["a", "1.5"], ["b", "2"]], "lines": [{"price": "10", "off": null}, {"price": "9.5", "off": "1.0"}]}`),
	TextTypes: []byte(`{"net": "decimal", "fee": "decimal", "same": "decimal", "day": "date", "due": "date", "at": "timestamp", "soon": "timestamp",
		"short": "duration", "long": "duration", "big": "int", "raw": "bytes", "pairs": [[null, "decimal"]], "lines": [{"price": "decimal", "off": "decimal"}]}`),
}

// compute returns the value of an expression over the result q, or its error.
func compute(p *Parser, source string, q participant.Result) (got string, warnings []string) {
	d, r := p.Parse([]byte(strings.Replace(second(`"with": {"n": `+strconv.Quote(source)+`}`), "paid", "q", 1)))
	if r != nil {
		return r.Error(), nil
	}
	var doc struct{ Params struct{ N json.RawMessage } }
	raw, err := d.Parts[1].Document([][]byte{q.Append(nil)})
	if err == nil {
		err = json.Unmarshal(raw, &doc)
	}
	if err != nil {
		return err.Error(), nil
	}
	return string(doc.Params.N), d.Warnings()
}

func TestResultsKeepTheirTypes(t *testing.T) {
	var p Parser
	earlier := quote
	earlier.Advisory = true
	for source, want := range map[string]string{
		"q.net + q.fee":                   `"109.50"`,
		"q.net + q['fee'] + q.fee":        `"119.00"`,
		"q.n * 2 + q.fee * q.n - 1":       `"22.00"`,
		"q.same < q.fee ? q.same : q.fee": `"9.50"`,
		"(q.n > 1 ? q.net : '0') + q.fee": `"109.50"`,
		"coalesce(q.none, 0) + q.fee":     `"9.50"`,
		"[q.net == q.same, q.net == 100, q.net > '20', q.net in [q.same], q.net > q.zip]": `[true,true,true,true,true]`,
		"(-q.fee).format('0.000')":                                         `"-9.500"`,
		"'total ' + (q.net + q.fee)":                                       `"total 109.50"`,
		"[math.least(q.net, q.fee), round(q.fee, 0, 'up'), int(q.fee)]":    `["9.50","10",9]`,
		"sum(q.lines.map(l, l.price - coalesce(l.off, 0)))":                `"18.5"`,
		"max(q.lines.map(q, q.price))":                                     `"10"`,
		"q.lines.filter(l, l.off == 1)[0].price + q.fee":                   `"19.00"`,
		"q.lines.map(l, l.price).sort().join(' ')":                         `"9.5 10"`,
		"q.lines.map(l, {'a': l.price * 2, 'b': 'x'}).map(m, m.a + q.fee)": `["29.50","28.50"]`,
		"size(([q.net] + [q.same]).distinct())":                            `1`,
		"q.pairs.map(p, p[1] + p[1])":                                      `["3.0","4"]`,
		"[q.due - q.day, q.day.addDays(1), q.day < date('2026-04-01')]":    `[30,"2026-03-02",true]`,
		"[q.at < q.soon, q.short < q.long]":                                `[true,true]`,
		"[q.at + q.short, q.short + q.long, date(q.at, 'UTC')]":            `["2026-03-01T10:01:30Z","190s","2026-03-01"]`,
		"q.big + q.big + 1":                                                `18014398509481987`,
		"q.net + coalesce(q.none, '0')":                                    `"100"`,
		"q.net + '0.5'":                                                    `"100.5"`,
		"q.doc.tips[1] + q.net":                                            `"100.25"`,
		"q.doc.tips.map(tip, q.net + tip)":                                 `["101","100.25"]`,
		"q.net + '5'":                                                      `"105"`,
		"q.same in ['100', '200']":                                         `true`,
		"coalesce(q.net, int(q.n)) < coalesce(q.fee, int(q.n))":            `false`,
		"[q.n, 'a', q.net].slice(2, 3).map(x, x + x)":                      `["200"]`,
		"q.pairs[1].slice(q.n - 2, 2).map(x, x + x)":                       `["bb","4"]`,
		"q.pairs[1].reverse()[0] + '0.5'":                                  `"2.5"`,
		"[true, false].map(b, (b ? 'free' : q.net) + q.fee)":               `["free9.50","109.50"]`,
		"q.fee + (q.n > 2 ? string(q.day) : q.net)":                        `"109.50"`,
		"q.raw + q.raw":                                                    `"YWE="`,
	} {
		if got, warnings := compute(&p, source, quote); got != want || warnings != nil {
			t.Errorf("%s: got %s %v, want %s", source, got, warnings, want)
		}
		was, _ := compute(&p, source, participant.Result{JSON: quote.JSON})
		got, warnings := compute(&p, source, earlier)
		if got != was || was == want || json.Valid([]byte(got)) && len(warnings) != 1 {
			t.Errorf("%s in an earlier language: got %s %v, and without types %s", source, got, warnings, was)
		}
		for _, w := range warnings {
			_, remedy, _ := strings.Cut(w, "write ")
			if got, again := compute(&p, remedy, earlier); got != want || again != nil {
				t.Errorf("%s: following it gives %s %v", w, got, again)
			}
		}
	}
}

func TestWhatWasRightWithTextStaysRight(t *testing.T) {
	var p Parser
	for _, source := range []string{
		"'due ' + q.day", "q.fee + ' EUR'", "q.zip + q.zip + q.fee", "q.day + '/' + q.net + q.fee", "q.day + q.due", "q.net + '.00'", "q.net + '00'", "'1' + q.net", "q.fee in ['9.50', 'free']", "q",
		"q.day.substring(0, 7)", "q.at.startsWith(q.day)", "q.at > '2026-02'", "q.day < q.at", "q.day == '2026-03-01'", "q.fee == '9.50'",
		"q.fee != ''", "q.fee != null", "q.fee in ['9.50']", "{q.day: q.fee}[q.day]", "q.day in {'2026-03-01': 1}", "size(q.fee)", "q.fee.split('.')",
		"[q.day, q.fee].join(',')", "decimal(q.net) + decimal(q.fee)", "double(q.fee) / 2", "int(q.net)", "timestamp(q.at) + duration(q.short)",
		"string(fromBase64(q.raw))", "hex(sha256(q.fee))", "has(q.fee) ? q.fee : 'none'", "q.pairs.map(p, p[0] + p[1])", "[q.due, q.day].sort()",
		"(q.n > 2 ? 'free' : q.net) + ' EUR'", "['n'].map(k, int(q[k]) + int(q[k]))", "q.net + '-5'", "q.fee + (q.n > 1 ? '0' : '')",
		"string(q.net) + string(q.fee)", "string(q.n) + q.fee", "q.lines.exists(l, l.off == q.fee)", "q.n > 1 ? q.at : timestamp(0)",
	} {
		was, _ := compute(&p, source, participant.Result{JSON: quote.JSON})
		if got, _ := compute(&p, source, quote); got != was || !json.Valid([]byte(got)) {
			t.Errorf("%s: got %s, and without types %s", source, got, was)
		}
	}
}

const ambiguous = "may be meant for numbers or for text"

// Digits before a decimal may be a prefix or an amount, and only the caller knows which.
func TestTextThatMayBeADecimalAborts(t *testing.T) {
	var p Parser
	for _, c := range []struct{ source, asText, asNumber string }{
		{"F(q.zip) + F(q.net)", `"10100"`, `"110"`},
		{"F(q.doc.tips[0]) + F(q.doc.tips[1])", `"10.25"`, `"1.25"`},
		{"F(q.n > 2 ? q.zip : q.net) + F(q.zip)", `"10010"`, `"110"`},
		{"F(q.n > 2 ? 'free' : q.net) < F('20')", `true`, `false`},
	} {
		for function, want := range map[string]string{"": ambiguous, "string": c.asText, "decimal": c.asNumber} {
			source := strings.ReplaceAll(c.source, "F", function)
			if got, warnings := compute(&p, source, quote); !strings.Contains(got, want) || warnings != nil {
				t.Errorf("%s: got %s %v, want %s", source, got, warnings, want)
			}
		}
	}
}

// A result doesn't show whether digits come from a string column or are a decimal within json.
func TestDigitsAfterADecimalAbort(t *testing.T) {
	var p Parser
	for source, want := range map[string]string{
		"q.net + q.doc.tips[0]":           ambiguous,
		"q.net + q.zip":                   ambiguous,
		"['zip'].map(k, q[k] + q[k])":     ambiguous,
		"decimal(q.net) + decimal(q.zip)": `"110"`,
		"string(q.net) + string(q.zip)":   `"10010"`,
	} {
		if got, warnings := compute(&p, source, quote); !strings.Contains(got, want) || warnings != nil {
			t.Errorf("%s: got %s %v, want %s", source, got, warnings, want)
		}
	}
}

func TestAChosenDecimalKeepsItsTypeInTheNextPart(t *testing.T) {
	d, r := new(Parser).Parse([]byte(`{"parts": [{"group": "a", "procedure": "p", "as": "q"},
		{"group": "b", "steps": [], "with": {"x": "q.n > 2 ? 'free' : q.net", "y": "q.n > 1 ? 'free' : q.net"}}]}`))
	if r != nil {
		t.Fatal(r)
	}
	if got, err := d.Parts[1].Document([][]byte{quote.Append(nil)}); !strings.Contains(string(got), `"text_types":{"x":"decimal"}`) {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestConversionsHaveALimit(t *testing.T) {
	if got, _ := compute(new(Parser), "q[q.zip]"+strings.Repeat(" + q.fee", 24), quote); !strings.Contains(got, "too complex") {
		t.Errorf("got %.200s", got)
	}
}
