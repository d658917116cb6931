package main

import (
	"encoding/json"
	"testing"

	"lockstep/router/client"
)

func TestStatusIsAnExitCode(t *testing.T) {
	for _, c := range []struct {
		name, status string
		code         int
	}{
		{"nothing is wrong", `{"groups": [{"name": "bank", "status": "available", "tolerates": 1}]}`, exitDone},
		{"no groups yet", `{"catalog": {"status": "available"}}`, exitDone},
		{"a notice", `{"groups": [{"status": "degraded", "tolerates": 0}], "troubles": [{"severity": "notice"}]}`, exitDone},
		{"a warning", `{"groups": [{"status": "degraded", "tolerates": 0}], "troubles": [{"severity": "warning"}, {"severity": "notice"}]}`, exitRefused},
		{"a full disk that stops no group", `{"groups": [{"status": "available", "tolerates": 0}], "troubles": [{"severity": "critical"}]}`, exitRefused},
		{"one of two groups refuses", `{"groups": [{"status": "available", "tolerates": 1}, {"status": "no_quorum", "tolerates": -1}], "troubles": [{"severity": "critical"}]}`, exitUnavailable},
		{"a full disk that stops a group", `{"groups": [{"status": "available", "tolerates": -1}], "troubles": [{"severity": "critical"}]}`, exitUnavailable},
		{"the catalog has no majority", `{"catalog": {"status": "no_quorum"}, "groups": [{"status": "available", "tolerates": 0}]}`, exitUnavailable},
		{"an older version, all well", `{"groups": [{"status": "degraded"}]}`, exitDone},
		{"an older version, no primary", `{"groups": [{"status": "no_primary"}]}`, exitUnavailable},
		{"an older version, held", `{"groups": [{"status": "available", "held": "the copies differ"}]}`, exitUnavailable},
	} {
		var s client.Status
		if err := json.Unmarshal([]byte(c.status), &s); err != nil {
			t.Fatal(err)
		}
		if got := exitCode(healthError(&s)); got != c.code {
			t.Errorf("%s: exit code %d, want %d", c.name, got, c.code)
		}
	}
}
