package leadership

import (
	"testing"
	"time"
)

// A handover takes about 450 ms if a round trip takes 100 ms. On a LAN the timeout stays short.
func TestAHandoverHasTimeInEachProfile(t *testing.T) {
	if lan := attemptTimeout("lan"); lan != handOverRound {
		t.Errorf("lan: %v", lan)
	}
	if wan := attemptTimeout("wan"); wan < time.Second || 2*wan > handOverWait {
		t.Errorf("wan: %v", wan)
	}
}
