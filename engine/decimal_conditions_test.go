package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/topic"
)

// As text, 99 would be above 100. As a double, the last would be 100.
var aroundHundred = []string{"99", "100.00", "100.00000000000000000001"}

func TestRowConditionsCompareDecimalsAndDates(t *testing.T) {
	l := newLab(t, engine.NewestFormat, `tables: {paid: {key: [total], columns: {total: {type: decimal, scale: 20}, day: {type: date, default: "date('2026-03-01')"}}}}`)
	const rule = `[{table: paid, when: "row.total > 100 && row.day < date('2026-03-02')"}]`
	l.grant("ann", "\nread: "+rule+"\nwrite: "+rule)
	for i, total := range aroundHundred {
		write := `{"steps": [{"upsert": {"table": "paid", "row": {"total": "decimal('` + total + `')"}}}]}`
		if got := l.send("ann", write).Outcome; got.Committed != (i == 2) {
			t.Errorf("writing %s: %+v", total, got)
		}
		l.must(l.send("root", write))
	}
	got := l.must(l.send("ann", `{"steps": [{"scan": {"table": "paid", "as": "all"}}], "return": "all.map(r, r.total)"}`))
	if string(got) != `["`+aroundHundred[2]+`"]` {
		t.Errorf("ann reads %s", got)
	}
}

// In json, decimals and dates are text. A filter that doesn't convert them must then stop, not skip messages.
func TestConsumerFiltersCompareDecimalsAndDates(t *testing.T) {
	for filter, survives := range map[string]bool{
		"value.total > 100":                       false,
		"value.total != 100 && value.total != 99": false,
		"value.day == date('2026-03-03')":         false,
		"decimal(value.total) > 100":              true,
		"date(value.day) == date('2026-03-03')":   true,
	} {
		l := newLab(t, engine.NewestFormat, "topics: {q: {value: {total: decimal, day: date}}}")
		l.must(l.run("root", topic.PutConsumer(filtered, topic.Config{Filter: filter}, topic.From{})))
		for round, works := range []bool{true, survives} {
			for i, total := range aroundHundred {
				l.must(l.run("root", topic.Append("q", []topic.Draft{{Value: fmt.Appendf(nil, `{"day":"2026-03-0%d","total":%q}`, i+1, total)}})))
			}
			if round == 1 {
				l.mustChange("topics: {q: {value: json}}")
			}
			got, v := l.receive(filtered)
			if v.Outcome.Committed != works || works && (len(got) != 1 || !strings.Contains(string(got[0].Value), aroundHundred[2])) {
				t.Errorf("%s, round %d: %d messages, and %q", filter, round, len(got), v.Outcome.Message)
			}
		}
	}
}

// A json topic has decimals and dates as text, and its consumers can't know which fields were such.
func TestFiltersOfJSONTopicsReadDecimalsAndDates(t *testing.T) {
	const emit = `{"steps": [{"emit": {"topic": "q", "value": "{'total': decimal('%s'), 'day': date('2026-03-0%d'), 'rate': %[2]d.5, 'code': '00%[2]d'}"}}]}`
	for filter, want := range map[string]int{
		"value.total > decimal(100)":                 1,
		"decimal('99.5') < value.total":              2,
		"value.total != decimal(99)":                 2,
		"value.total in [decimal(99), decimal(100)]": 2,
		"value.total == decimal('100.0')":            1,
		"value.total == '100'":                       0,
		"value.rate >= decimal('2.5')":               2,
		"value.day == date('2026-03-02')":            1,
		"value.code == decimal(1)":                   0,
	} {
		l := newLab(t, engine.NewestFormat, "topics: {q: {value: json}}")
		l.must(l.run("root", topic.PutConsumer(filtered, topic.Config{Filter: filter}, topic.From{})))
		for i, total := range aroundHundred {
			l.must(l.send("root", fmt.Sprintf(emit, total, i+1)))
		}
		if got, v := l.receive(filtered); len(got) != want || !v.Outcome.Committed {
			t.Errorf("%s: %d messages, want %d; %s", filter, len(got), want, v.Outcome.Message)
		}
	}
}

// Text that looks like a number may be anything, such as an id. Language 6 tells the two apart.
func TestFiltersTellTextFromNumbers(t *testing.T) {
	for filter, want := range map[string]string{"value.x == 7": "7", "value.x != 7": `"7"`, "value.x in [7.0]": "7", "value.x > 6": "7"} {
		l := newLab(t, engine.NewestFormat, "topics: {q: {value: json}}")
		l.must(l.run("root", topic.PutConsumer(filtered, topic.Config{Filter: filter}, topic.From{})))
		l.must(l.run("root", topic.Append("q", []topic.Draft{{Value: []byte(`{"x":7}`)}, {Value: []byte(`{"x":"7"}`)}})))
		if got, _ := l.receive(filtered); len(got) != 1 || string(got[0].Value) != `{"x":`+want+`}` {
			t.Errorf("%s: %d messages, want only the one with %s", filter, len(got), want)
		}
	}
}

func TestADecimalFromAJSONColumnNamesItsConversion(t *testing.T) {
	l := newLab(t, engine.NewestFormat, "tables: {t: {key: [id], columns: {id: {type: int}, doc: {type: json}}}}")
	const steps = `{"steps": [{"upsert": {"table": "t", "row": {"id": 1, "doc": "{'total': decimal('1.50')}"}}},
		{"get": {"table": "t", "key": [1], "as": "r"}}], "return": %q}`
	if got := l.must(l.send("root", fmt.Sprintf(steps, "decimal(r.doc.total) * 2"))); string(got) != `"3.00"` {
		t.Errorf("got %s", got)
	}
	for _, src := range []string{"r.doc.total * 2", "r.doc.total == decimal('1.5')"} {
		if o := l.send("root", fmt.Sprintf(steps, src)).Outcome; !strings.Contains(o.Message, "write decimal(x)") {
			t.Errorf("%s: %s %s", src, o.Result, o.Message)
		}
	}
}
