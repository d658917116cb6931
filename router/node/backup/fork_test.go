package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
)

// A fork from backups reads on to the verdict that may reject its point, and no further.
func TestAForkReadsTheBackupWithAVerdict(t *testing.T) {
	file := func(node string, from uint64, taken int64, log bool) recording.Source {
		return recording.Source{Begin: recording.Begin{Node: node, GoesOn: log, TakenMillis: taken, From: recording.Position{Index: from, Revision: from, TimeMillis: int64(from)}}}
	}
	all := []recording.Source{file("n1", 10, 10, false), file("n1", 10, 20, true), file("n1", 20, 30, true), file("n1", 30, 40, true), file("n1", 40, 50, true)}
	for _, c := range []struct {
		files    int
		loser    string
		differed uint64
		spec     api.RestoreSpec
		want     string
	}{
		{5, "n3", 25, api.RestoreSpec{AtRevision: 24}, "[0 1 2]"},
		{5, "n3", 25, api.RestoreSpec{AtRevision: 25}, "[0 1 2 3]"},
		{5, "n3", 25, api.RestoreSpec{AtMillis: 15}, "[0 1]"},
		{5, "n3", 25, api.RestoreSpec{AtMillis: 26}, "[0 1 2 3]"},
		{3, "n3", 25, api.RestoreSpec{AtRevision: 24}, "[0 1 2]"},
		{3, "n3", 25, api.RestoreSpec{AtRevision: 25}, "after the next backup"},
		{3, "n3", 25, api.RestoreSpec{AtMillis: 26}, "after the next backup"},
		{5, "n1", 25, api.RestoreSpec{AtRevision: 25}, "[0 1 2 3]"},
		{5, "n1", 10, api.RestoreSpec{AtRevision: 25}, "Fork the present state"},
	} {
		lead, err := recording.Lead(all[:c.files], c.spec.AtRevision, c.spec.AtMillis)
		if err != nil {
			t.Fatal(err)
		}
		loser := api.PartitionStatus{Node: c.loser, Divergence: &api.Divergence{Revision: c.differed, Found: time.UnixMilli(35)}}
		lead, advice := throughVerdict(all[:c.files], lead, &c.spec, &loser)
		if got := fmt.Sprint(lead, advice); !strings.Contains(got, c.want) || (advice == "") != strings.HasPrefix(c.want, "[") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
