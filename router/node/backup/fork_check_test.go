package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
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
		want     string
	}{
		{5, "n3", 25, "[0 1 2 3]"}, {3, "n3", 25, "after the next backup"},
		{5, "n1", 25, "[0 1 2 3]"}, {5, "n1", 10, "Fork the present state"},
	} {
		lead, err := recording.Lead(all[:c.files], 25, 0)
		if err != nil {
			t.Fatal(err)
		}
		loser := api.PartitionStatus{Node: c.loser, Divergence: &api.Divergence{Revision: c.differed, Found: time.UnixMilli(35)}}
		lead, advice := throughVerdict(all[:c.files], lead, &loser)
		if got := fmt.Sprint(lead, advice); !strings.Contains(got, c.want) || (advice == "") != strings.HasPrefix(c.want, "[") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAForkDoesNotUseTheOldSitesBackupsForALaterTime(t *testing.T) {
	recoveries := []api.Recovered{{Time: time.UnixMilli(300), Revision: catalog.EraGap + 5}, {Time: time.UnixMilli(100), Revision: 7, Failover: "west"}}
	for _, c := range []struct {
		base   uint64
		millis int64
		want   bool
	}{{9, 150, true}, {9, 50, false}, {9, 0, false}, {catalog.EraGap + 1, 350, false}} {
		base := recording.Source{Begin: recording.Begin{From: recording.Position{Revision: c.base}}}
		if _, left := leftBefore(recoveries, &base, c.millis); left != c.want {
			t.Errorf("%+v: %v", c, left)
		}
	}
}
