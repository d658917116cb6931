package settings_test

import (
	"strings"
	"testing"

	"lockstep/router/settings"
)

func TestSettingsOfFiles(t *testing.T) {
	for change, want := range map[string]string{
		`{"file_quota": 2048}`:                             `"file_quota":"2KiB"`,
		`{"file_quota": 0}`:                                "at least 1 byte",
		`{"file_folders": {"logs": {"quota": "1024MiB"}}}`: `"file_folders":{"logs":{"quota":"1GiB"}}`,
		`{"file_folders": {"logs": {"retain": "1ms"}}}`:    "from 1s to 100 years",
		`{"file_folders": {"logs": {"keep": "1d"}}}`:       "a quota, a retention or both",
		`{"file_folders": {"logs/": {"retain": "1d"}}}`:    "is no folder",
	} {
		merged, problems := settings.Merge(nil, []byte(change))
		parsed, _ := settings.Parse(merged)
		shown, _ := parsed.MarshalJSON()
		got := string(shown)
		if problems != nil {
			got = problems[0].Detail
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", change, got, want)
		}
	}
}
