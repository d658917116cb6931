package trial

import (
	"testing"
	"time"

	"lockstep/bench/check"
)

func TestEachCheckOfTheDeployedApplicationFindsItsFault(t *testing.T) {
	var rows map[string][]deployedRow
	add := func(table string, r deployedRow) func() { return func() { rows[table] = append(rows[table], r) } }
	for i, c := range []struct {
		fails string
		spoil func()
	}{
		{"", func() {}},
		{"", add("writes", deployedRow{Revision: 9, Epoch: 2, Writer: "b"})}, // the other slot
		{"", add("migrations", deployedRow{Version: "v1", Time: time.Time{}.AddDate(1, 0, 0)})},
		{"deployed_once", add("migrations", deployedRow{Version: "v1"})},
		{"deployed_once", add("writes", deployedRow{Revision: 9, Epoch: 3, Writer: "c"})},
		{"deployed_once", add("writes", deployedRow{Revision: 9, Epoch: 3, Writer: "c", Number: 2})},
		{"deployed_once", func() { rows["migrations"] = nil }},
		{"deployed_once", func() { rows["writes"] = nil }},
		{"deployed_fenced", add("writes", deployedRow{Revision: 9, Epoch: 1, Writer: "a", Number: 1})},
		{"deployed_fenced", add("starts", deployedRow{Revision: 9, Epoch: 1, Slot: deployedTask, Version: "v1"})},
		{"deployed_fenced", func() {
			add("migrations", deployedRow{Revision: 8, Version: "v2"})()
			add("starts", deployedRow{Revision: 9, Epoch: 3, Slot: deployedTask, Version: "v2"})()
		}},
	} {
		rows = map[string][]deployedRow{
			"migrations": {{Revision: 1, Version: "v1"}},
			"starts": {
				{Revision: 2, Epoch: 1, Slot: deployedTask, Version: "v1"},
				{Revision: 3, Epoch: 2, Slot: secondSlot, Version: "v1"},
				{Revision: 5, Epoch: 3, Slot: deployedTask, Version: "v1"},
			},
			"writes": {{Revision: 4, Epoch: 1, Writer: "a"}, {Revision: 6, Epoch: 3, Writer: "c"}},
		}
		c.spoil()
		for _, got := range []check.Result{checkDeployedOnce(rows), checkDeployedFenced(rows, 0)} {
			if got.OK == (got.Name == c.fails) {
				t.Errorf("case %d must only fail %q, but gives %+v", i, c.fails, got)
			}
		}
	}
}
