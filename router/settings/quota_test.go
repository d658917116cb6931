package settings_test

import (
	"strings"
	"testing"

	"lockstep/router/settings"
)

func TestAQuotaIsShownAsItWasMeant(t *testing.T) {
	for given, want := range map[string]string{
		`50`: "add a unit", `"50"`: "add a unit", `0`: "write none",
		`"50B"`: `"quota":"50B"`, `2048`: `"quota":"2KiB"`, `"5G"`: `"quota":"5GB"`, `"1TB"`: `"quota":"1TB"`,
		`"1.5GiB"`: `"quota":"1536MiB"`, `"1000KiB"`: `"quota":"1000KiB"`,
	} {
		merged, problems := settings.Merge(nil, []byte(`{"quota": `+given+`}`))
		parsed, _ := settings.Parse(merged)
		shown, _ := parsed.MarshalJSON()
		got := string(shown)
		if problems != nil {
			got = problems[0].Detail
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}
