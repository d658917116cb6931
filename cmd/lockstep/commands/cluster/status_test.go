package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func TestStatusIsAnExitCode(t *testing.T) {
	for _, c := range []struct {
		name, status string
		code         int
	}{
		{"nothing is wrong", `{"groups": [{"name": "bank", "status": "available", "tolerates": 1}]}`, cli.ExitDone},
		{"no groups yet", `{"catalog": {"status": "available"}}`, cli.ExitDone},
		{"a notice", `{"groups": [{"status": "degraded", "tolerates": 0}], "troubles": [{"severity": "notice"}]}`, cli.ExitDone},
		{"a warning", `{"groups": [{"status": "degraded", "tolerates": 0}], "troubles": [{"severity": "warning"}, {"severity": "notice"}]}`, cli.ExitRefused},
		{"a full disk that stops no group", `{"groups": [{"status": "available", "tolerates": 0}], "troubles": [{"severity": "critical"}]}`, cli.ExitRefused},
		{"one of two groups refuses", `{"groups": [{"status": "available", "tolerates": 1}, {"status": "no_quorum", "tolerates": -1}], "troubles": [{"severity": "critical"}]}`, cli.ExitUnavailable},
		{"a full disk that stops a group", `{"groups": [{"status": "available", "tolerates": -1}], "troubles": [{"severity": "critical"}]}`, cli.ExitUnavailable},
		{"the catalog has no majority", `{"catalog": {"status": "no_quorum"}, "groups": [{"status": "available", "tolerates": 0}]}`, cli.ExitUnavailable},
		{"an older version, all well", `{"groups": [{"status": "degraded"}]}`, cli.ExitDone},
		{"an older version, no primary", `{"groups": [{"status": "no_primary"}]}`, cli.ExitUnavailable},
		{"an older version, held", `{"groups": [{"status": "available", "held": "the copies differ"}]}`, cli.ExitUnavailable},
	} {
		var s client.Status
		if err := json.Unmarshal([]byte(c.status), &s); err != nil {
			t.Fatal(err)
		}
		if got := cli.ExitCode(healthError(&s)); got != c.code {
			t.Errorf("%s: exit code %d, want %d", c.name, got, c.code)
		}
	}
}

// An operator waits for these words before stopping a node.
func TestACopyIsRebuiltOnlyOnceItHasJoined(t *testing.T) {
	for _, c := range []struct{ group, role, want string }{
		{"available", "joining", "is being rebuilt"}, {"available", "subscriber", "was rebuilt"}, {"no_primary", "joining", "group recover"},
	} {
		var s client.Status
		var out strings.Builder
		err := json.Unmarshal([]byte(`{"groups": [{"status": "`+c.group+`", "partitions": [{"role": "`+c.role+`", "status": "available", "divergence": {}}]}]}`), &s)
		if err != nil || writeDivergences(&out, &s) != nil || !strings.Contains(out.String(), c.want) {
			t.Errorf("%+v: %v %s", c, err, &out)
		}
	}
}
