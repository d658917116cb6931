package schema_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/schema"
)

func reviewed(src string, present *schema.Document) (found string) {
	doc, problems := schema.Parse([]byte(src))
	if doc != nil {
		review := doc.Review(present)
		problems = review.Mistakes.List()
		for _, p := range review.Kept.List() {
			found += fmt.Sprintf("%d: warning: %s", p.Line, p.Detail)
		}
	}
	for _, p := range problems {
		found += fmt.Sprintf("%d: error: %s", p.Line, p.Detail)
	}
	return found
}

func TestBodiesMeanWhatTheyShow(t *testing.T) {
	for text, want := range map[string]string{
		"|\nreturn 500 -- 450":                  "4: error: column 16: -- begins no comment",
		"|\nreturn 500 --450":                   "4: error: column 16: -- begins no comment",
		"|\nreturn 500\n  -- old":               "5: error: column 7: -- begins no comment",
		"|\n-- it's the fee\nreturn 1":          "4: error: column 5: -- begins no comment",
		"|\nreturn 1 /* why */":                 "4: error: column 14: /* begins no comment",
		"|\nreturn ‘sold out’":                  "4: error: column 12: ‘ (U+2018) is a curly quote",
		"|\nreturn 'sold’":                      "4: error: column 12: a curly quote doesn't close",
		"|\nlet\u00a0a = 1":                     "4: error: column 8: U+00A0",
		"|\nif a:\n  if b:\n    pass\n\t\tpass": "7: error: column 7: this line and the statement before it mix tabs",
		">\nlet n = 1\nreturn n":                `5: error: column 5: YAML has folded this line`,
		`"pass # why\u2028return 1"`:            "3: error: line 1, column 6 of the body: this comment goes on",
		`"pass # why\rreturn {a: 1}"`:           "3: error: line 2, column 9 of the body: this key",
		"|\nreturn [{'a': 1,\n  id: id}]":       "5: error: column 7: this key is the value of id, not its name; write 'id'",
		"|\nreturn [1,000]":                     "4: error: column 13: 1,000 is two numbers",
		"|\nreturn a--1":                        "4: error: column 13: --",
		"|\nreturn total // 2":                  "4: error: column 12: // begins a comment",
		"|\nreturn total // 60 % 60":            "4: error: column 12: // begins a comment",
		"|\nreturn total // 2 == rest":          "4: error: column 12: // begins a comment",
		"|\nreturn total // 2-params.fee":       "4: error: column 12: // begins a comment",
		"|\nreturn total // 100/n":              "4: error: column 12: // begins a comment",
		"|\nreturn n // 2 + 1 if n else 0":      "4: error: column 12: // begins a comment",
		"|\nemit t value n // 9 * 3 key k":      "4: error: column 18: // begins a comment",
		"|\nreturn 2026-01-02":                  "4: error: column 12: 2026-01-02 is a subtraction",
		"|\nreturn a in ['b’, ‘c']":             "4: error: column 18: curly quotes don't end",
		"|\nreturn 'paid\u200b'":                "4: error: column 12: U+200B",

		"|\ninsert t {id: id}  // 2 rows -- or ‘more’":              "",
		"|\nreturn {(id): a - -1, a.b: f(1, c ? d : e), true: 1}":   "",
		"|\nemit 'a--b' value 'it’s ‘so’, ‘or’ -- not'":             "",
		"|\nif a:\n\tif b: pass\n\tpass\nif c:\n  pass":             "",
		"|\nlet a = n * 19 / 100 // 19% VAT\nlet b = 1 // 0 = none": "",
		"|\nlet a = 1 // 1-based\nlet b = 2 // 2026-01-02":          "",
		"|\nlet a = 1 // 1) debit\nlet b = 3600 // 60 * 60 seconds": "",
		"|\nlet a = 1 // 30-day limit\nlet b = 2 // 128-bit key":    "",
		"|\nlet a = 1 // 64-bit\nlet b = 2 // 100/day for guests":   "",
		"|\nlet a = 3600 // 60 * 60 for one hour":                   "",
		"|\nlet a = 3600 // 60 * 60 seconds for users in a trial":   "",
		"|\nlet a = 5 // 5/day only if unpaid, else no limit":       "",
		">\nreturn a +\nb # why":                                    "",
	} {
		got := reviewed("procedures:\n p:\n  body: "+strings.ReplaceAll(text, "\n", "\n    "), nil)
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestCurlyQuotesAreRefused(t *testing.T) {
	for column, want := range map[string]string{"one_of: [“Hello”]": "1: error: YAML takes", "default: “Hello”": "1: error: “ (U+201C)"} {
		if got := reviewed("tables: {t: {columns: {a: {"+column+"}}}}", nil); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", column, got)
		}
	}
}

func TestOnlyNewMistakesAreRefused(t *testing.T) {
	for _, place := range []string{
		"functions: {f: {expr: %s}}", "schedules: {s: {params: {a: %s}}}", "procedures: {p: {steps: [{let: {a: %s}}]}}",
		"tables: {t: {columns: {a: {default: %s, one_of: [a -- b]}}}}", "tables: {t: {columns: {a: {computed: %s}}}}",
		"tables: {t: {checks: [{expr: %s}]}}", "tables: {t: {indexes: {i: {where: %s}}}}",
	} {
		stored, _ := schema.Parse(fmt.Appendf(nil, place, "5 -- 4"))
		for text, want := range map[string]string{"5 -- 4": "1: warning: --", "5 -- 3": "1: error: --"} {
			if got := reviewed(fmt.Sprintf(place, text), stored); !strings.HasPrefix(got, want) || strings.Count(got, "1: ") != 1 {
				t.Errorf("%s with %s: got %s", place, text, got)
			}
		}
	}
}

func TestNumbersMeanWhatTheyShow(t *testing.T) {
	const column = "tables: {t: {columns: {a: {%s}}}}"
	for src, want := range map[string]string{
		fmt.Sprintf(column, "type: int, one_of: [500, 1,000]"):   "1: error: 1,000 is two numbers; write 1000",
		fmt.Sprintf(column, "type: int, default: 1.000"):         "1: error: 1.000 is 1, because the point begins a fraction; write 1000 or 1",
		fmt.Sprintf(column, "type: uint, one_of: [500, 20.000]"): "1: error: 20.000 is 20,",
		fmt.Sprintf(column, "type: int, default: 1.0"):           "",
		fmt.Sprintf(column, "type: decimal, default: 1.000"):     "",
	} {
		if got := reviewed(src, nil); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %s", src, got)
		}
	}
}

func TestAQuoteWithinATextGetsItsSpelling(t *testing.T) {
	const doubled = "a doubled quote ends the text and begins another; write it like "
	for text, want := range map[string]string{
		`'it''s'`:   doubled + `"it's" or 'it\'s'`,
		`['it''s']`: doubled + `"it's" or 'it\'s'`,
		`'a ''b'''`: doubled + `"it's" or 'it\'s'`,
		`"a ""b"""`: doubled + `'a "b"' or "a \"b\""`,
		`'it's'`:    `a quote within the text ends it; write it like "it's" or 'it\'s'`,

		`['', '''it''s''', 'a'in b, "it''s", 'it\'s']`: "",
	} {
		for _, place := range []string{"procedures:\n p:\n  body: |\n   return ", "functions:\n f:\n  expr: |\n   "} {
			if got := reviewed(place+text, nil); !strings.HasSuffix(got, want) || want == "" && got != "" {
				t.Errorf("%q: got %s", place+text, got)
			}
		}
	}
}

// The stored schema has lost its comments, so it can't excuse one.
func TestADivisionThatBecomesACommentIsRefusedAlsoInAnUnchangedStep(t *testing.T) {
	const half = "procedures:\n p:\n  body: |\n   return params.total"
	stored, _ := schema.Parse([]byte(half))
	if got := reviewed(half+" // 2", stored); !strings.Contains(got, "error: column 11: // begins a comment") {
		t.Errorf("got %s", got)
	}
}
