package api

import "testing"

func TestShortSecretsAreRecognizedByTheirNames(t *testing.T) {
	for name, want := range map[string]bool{
		"PIN": true, "PIN_CODE": true, "OTP": true, "KEY": true, "DB_PW": true, "API_KEY": true,
		"PORT": false, "SHIPPING": false, "PING_EVERY": false, "key": false,
	} {
		if got := LooksSecret(name, "4821"); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
