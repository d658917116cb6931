package data

import (
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/outline"
)

func TestSQLSplitting(t *testing.T) {
	for input, want := range map[string]string{
		"a; b\nc;;":                     "a;|b c;",
		"a ';''\n;' \";\" [;] `;`;":     "a ';''\n;' \";\" [;] `;`;",
		"a -- it's;\n/* ;\n; */ b; -- ": "a b;",
		"-- note\n.tables\na\n.b;":      ".tables|a .b;",
		"/*\n.quit\n*/ a;":              "a;",
	} {
		var split sqlSplitter
		var got []string
		for line := range strings.SplitSeq(input, "\n") {
			statements, _ := split.add(line)
			for _, s := range statements {
				got = append(got, oneLine(s))
			}
		}
		if strings.Join(got, "|") != want || !split.empty() {
			t.Errorf("%q: got %q and the rest %q, want %q", input, got, split.pending.String(), want)
		}
	}
}

func TestSQLCompletion(t *testing.T) {
	var tables map[string]outline.Table
	if err := cli.DecodeAnswer([]byte(`{"orders": {"columns": {"owner": {}}}, "shops": {"columns": {"opened": {}}}}`), &tables); err != nil {
		t.Fatal(err)
	}
	for input, want := range map[string]string{
		"select O|":                          "opened orders owner",
		"select o| from shops":               "opened orders",
		"select * from\n|":                   "orders shops",
		"select shops.|":                     "_revision opened",
		"select a.o| from orders a, shops b": "owner",
		"\n.s|":                              ".schema",
	} {
		before, after, _ := strings.Cut(input, "|")
		if _, got := sqlCompletions(tables, before, after); strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}
