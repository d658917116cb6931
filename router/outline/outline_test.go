package outline

import (
	"fmt"
	"strings"
	"testing"
)

const company = `{
"tables": {
  "badges": {"columns": {"of": {"references": "staff", "on_delete": "cascade"}}},
  "desks":  {"columns": {"kind": {"one_of": ["a"]}}, "renamed_from": "places"},
  "staff":  {"columns": {"team": {"references": "teams", "on_delete": "cascade"}, "boss": {"references": "staff", "on_delete": "cascade"}}},
  "teams":  {"columns": {"lead": {"optional": true}}, "checks": [{"code": "leaderless"}],
             "references": {"led": {"columns": ["lead"], "table": "staff", "on_delete": "set_null"}}},
  "visits": {"columns": {"at": {"references": "desks"}}}},
"procedures": {
  "close":  {"steps": [{"delete": {"table": "teams"}}]},
  "revoke": {"steps": [{"delete": {"table": "badges"}}, {"later": {"call": "inner"}}]},
  "sell":   {"steps": [{"delete": {"table": "places"}}]},
  "inner":  {"steps": [{"require": {"code": "no"}}, {"insert": {"table": "places"}}]},
  "outer":  {"steps": [{"each": {"do": [{"if": {"else": [{"call": {"procedure": "inner"}}]}}]}}]}}}`

func TestParentsComeFirst(t *testing.T) {
	s, err := Read([]byte(company))
	if err != nil {
		t.Fatal(err)
	}
	for tables, want := range map[string]string{
		"badges desks staff teams": "[teams staff badges desks] map[staff:[boss] teams:[led]]",
		"teams staff":              "[teams staff] map[staff:[boss] teams:[led]]",
		"teams badges":             "[teams badges] map[]",
		"visits places":            "[places visits] map[]",
	} {
		if got := fmt.Sprint(s.Order(strings.Fields(tables))); got != want {
			t.Errorf("%s: got %s, want %s", tables, got, want)
		}
	}
}

func TestAbortCodesFollowCallsAndCascades(t *testing.T) {
	s, err := Read([]byte(company))
	if err != nil {
		t.Fatal(err)
	}
	for procedure, want := range map[string]string{
		"close": "leaderless reference_violation", "revoke": "", "sell": "reference_violation", "outer": "no one_of_violation",
	} {
		if got := strings.Join(s.AbortCodes(procedure), " "); got != want {
			t.Errorf("%s: got %q, want %q", procedure, got, want)
		}
	}
}

func TestPartialIndexesAndComputedColumnsPromiseNothing(t *testing.T) {
	s, err := Read([]byte(`{"tables": {"t": {"key": ["id"],
		"columns": {"id": {}, "boss": {"references": "t"}, "one": {"computed": 1}},
		"indexes": {"some": {"columns": ["boss"], "unique": true, "where": "row.id > 1"}}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	x := s.Tables["t"]
	got := fmt.Sprint(x.IndexNames(), x.Unique, x.Partial, x.Columns["boss"].Required(), x.Columns["one"].Required())
	if want := "[some _by_boss] map[some:false] map[some:{row.id > 1 true}] true false"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
