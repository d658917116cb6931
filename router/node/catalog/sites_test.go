package catalog

import "testing"

// The old site stops within half of the gap after its mark, and the new one must begin beyond that.
func TestANewEraBeginsBeyondTheOldSite(t *testing.T) {
	for _, reached := range []uint64{0, 5, EraGap / 2, EraGap - 1, UnknownRevision} {
		old := Catalog{reached: map[string]Progress{"bank": {Revision: reached}}}
		renewed := Catalog{Sites: Sites{Era: 1}, reached: map[string]Progress{"bank": {Revision: reached + SkippedInRenewal(RevisionCounter+"bank", reached, 0, 1)}}}
		if begins, stops := renewed.BeginsAfter("bank").Revision, old.StandbyMark("bank")+EraGap*2/5; begins <= stops {
			t.Errorf("a name that reached %d begins at %d, and the old site stops at %d", reached, begins, stops)
		}
	}
	behind := Catalog{marks: map[string]uint64{"bank": 3 * EraGap}}
	if got := behind.BeginsAfterFailover("bank", 7); got != 4*EraGap {
		t.Errorf("a copy far behind the mark goes on at %d", got)
	}
	if got := SkippedInRenewal(RevisionCounter+"bank", UnknownRevision, 0, 0); got != 0 {
		t.Errorf("a recovery without a failover skips %d revisions", got)
	}
}
