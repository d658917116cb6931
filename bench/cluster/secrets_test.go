package cluster

import "testing"

func TestASecretIsFoundAlthoughCompressionHasReplacedFourLetters(t *testing.T) {
	const replaced = 4
	secret := NewSecret()
	for at := range len(secret) - replaced + 1 {
		content := []byte(secret[:at] + "\x01\x7f" + secret[at+replaced:])
		if !hasSecret(content, secret) {
			t.Errorf("%q is not found in %q", secret, content)
		}
		if other := NewSecret(); hasSecret(content, other) {
			t.Errorf("%q is found in %q", other, content)
		}
	}
}
