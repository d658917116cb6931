package columntype

import (
	"slices"
	"testing"

	"go.uber.org/goleak"

	"lockstep/engine/lang"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOnlyEqualValuesHaveOneCanonicalForm(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		equal      bool
	}{
		{"decimal", `"1.5"`, `"1.50"`, true},
		{"decimal", `"15"`, `"150"`, false},
		{"timestamp", `"2026-03-04T05:00:00Z"`, `"2026-03-04T06:00:00.0+01:00"`, true},
		{"bytes", `"null"`, `null`, false},
		{"string", `"1.5"`, `"1.50"`, false},
	} {
		if a, b := Of(c.name).Canonical([]byte(c.a)), Of(c.name).Canonical([]byte(c.b)); slices.Equal(a, b) != c.equal {
			t.Errorf("%s: %s and %s become %s and %s", c.name, c.a, c.b, a, b)
		}
	}
}

func TestEachTypeOfTheEngineHasARow(t *testing.T) {
	types := 0
	for k := range 256 { // a new kind may get any number
		name := lang.Kind(k).String()
		if _, ok := lang.KindAt(name, lang.NewestVersion); !ok {
			continue
		}
		types++
		row := Of(name)
		if slices.Contains([]string{row.Postgres, row.Go, row.TypeScript, row.Python}, "") || row.OpenAPI == nil || len(row.Samples) == 0 {
			t.Errorf("%s needs a row with all names and some samples: see \"Add a column type\" in contributing.md", name)
		} else if bare := slices.ContainsFunc(row.Samples, func(s string) bool { return s[0] != '"' }); bare == row.Quoted {
			t.Errorf("%s: Quoted is %v, but the samples are %s", name, row.Quoted, row.Samples)
		}
		if row.Parse == nil && !slices.Contains([]string{"bool", "string", "json"}, name) {
			t.Errorf("%s needs Parse", name)
		}
	}
	if len(all) != types {
		t.Errorf("there are %d rows for the engine's %d types", len(all), types)
	}
}
