package admin

import "testing"

func TestSharedTroublesNameNoHiddenGroup(t *testing.T) {
	all := names{"payroll": true, "hr": true, "bank": false, "payroll-eu": false, "hr-1": false}
	for text, want := range map[string]string{
		"": "",
		"hr-1 is unavailable: no heartbeat for 3s":                          "hr-1 is unavailable: no heartbeat for 3s",
		"bank (2 of 3), hr (1 of 3), payroll (2 of 3), payroll-eu (3)":      "bank (2 of 3), (hidden), payroll-eu (3)",
		"these groups take no writes: bank, payroll":                        "these groups take no writes: bank, (hidden)",
		"salvage lists it; --as payroll-lost opens it":                      "salvage lists it; (hidden)",
		"start it; only if hr is lost: replace it, or remove it; then wait": "start it; (hidden); then wait",
	} {
		if got := all.hide(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
