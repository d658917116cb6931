package leadership

import (
	"testing"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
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

func TestAHandoverToAnotherSiteHasMoreTime(t *testing.T) {
	ld := &Leadership{Deps: Deps{Self: nodetest.Process(t)}}
	ld.Self.Config.Profile = "lan"
	for site, want := range map[string]time.Duration{"east": handOverRound, "west": handOverFar} {
		cat := &catalog.Catalog{Sites: catalog.Sites{Active: "east", Standby: "west"}, Nodes: []catalog.Node{{ID: 1, Labels: map[string]string{catalog.SiteLabel: site}}}}
		if got := ld.transferTimeout(cat); got != want {
			t.Errorf("a primary in the %s has %v, want %v", site, got, want)
		}
	}
}
