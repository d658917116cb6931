package backup

import (
	"strings"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
)

func TestARestoreLeavesOutNoGroupUnasked(t *testing.T) {
	r := &restoreRun{plan: &clusterPlan{lacks: []string{"bank"}}}
	if err := r.confirm(false, true); err == nil || !strings.Contains(err.Error(), "lacks bank") {
		t.Errorf("without the flag: %v", err)
	}
	r.incomplete = true
	if err := r.confirm(false, true); err != nil {
		t.Errorf("with the flag: %v", err)
	}
}

func TestAPointWithoutANewGroupIsNotCalledComplete(t *testing.T) {
	plan := &clusterPlan{
		point:    &clusterbackup.Point{Missing: []string{"fresh"}},
		contents: &clusterbackup.Contents{Catalog: &catalog.Catalog{Groups: []catalog.Group{{Name: "fresh"}}}},
	}
	plan.noteGaps()
	const want = "This point lacks fresh. The rest is complete, and leads to the data that the cluster had."
	if got := new(verifyFlags).conclusion(plan); got != want || len(plan.lacks) > 0 {
		t.Errorf("it says %q, and fails for %v", got, plan.lacks)
	}
}
