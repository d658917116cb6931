//go:build platforms

package packaging

import "testing"

// make platforms runs this test.
func TestTheProgramCompilesForEveryPlatform(t *testing.T) {
	c := newChecker()
	for _, platform := range platforms(t) {
		for _, err := range c.check("../lockstep", platform) {
			t.Errorf("%s: %v", platform, err)
		}
	}
}
