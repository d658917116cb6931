package units_test

import (
	"testing"
	"time"

	"lockstep/router/units"
)

func check[T comparable](t *testing.T, parse func(string) (T, error), right map[string]T, wrong ...string) {
	t.Helper()
	for text, want := range right {
		if got, err := parse(text); got != want || err != nil {
			t.Errorf("%q is %v (%v), want %v", text, got, err, want)
		}
	}
	for _, text := range wrong {
		if got, err := parse(text); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func TestDuration(t *testing.T) {
	check(t, units.Duration, map[string]time.Duration{
		"0": 0, "1h30m": 90 * time.Minute, "30d": 720 * time.Hour, "1.5d": 36 * time.Hour, "1d 30m": 1470 * time.Minute,
		"2w": 336 * time.Hour, "5 minutes": 5 * time.Minute, "24H": 24 * time.Hour,
	}, "", "30", "1M", "1 month", "1,5d", "1d2", "-1d", "d", "200000d", "100000d100000d")
}

func TestBytes(t *testing.T) {
	check(t, units.Bytes, map[string]int64{"0": 0, "4096": 4096, "1GB": 1e9, "1.5 gb": 15e8, "64M": 64e6, "512Mi": 512 << 20, "1GiB": 1 << 30},
		"", "-1", "0.05", "5%", "1,5GB", "GB", "1 bag", "9EiB")
}

func TestBool(t *testing.T) {
	check(t, units.Bool, map[string]bool{"yes": true, "ON": true, "True": true, "No": false, "0": false}, "", "perhaps")
}
