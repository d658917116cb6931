package erasure

import (
	"slices"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
)

func TestEachGenerationThatMayHaveTheDataIsListed(t *testing.T) {
	ready := time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)
	at := func(group string, hours time.Duration) backup.Generation {
		return backup.Generation{Files: []backups.Backup{{Group: group, Time: ready.Add(hours * time.Hour), Owner: backups.Owner{Shard: 7}}}}
	}
	deleted := func(g backup.Generation) backup.Generation {
		g.Deleted = true
		return g
	}
	onlyLogs := func(g backup.Generation) backup.Generation {
		g.Files[0].Log = true
		return g
	}
	clean := at("clinic", 2)
	q := question{
		Group: "clinic", Erasure: engine.Erasure{BeganMillis: ready.Add(-time.Hour).UnixMilli(), ReadyRevision: 7, ReadyMillis: ready.UnixMilli()},
		DeletedForks: []deletedFork{{Name: "staging", Shard: 7}}, Originals: []original{{Name: "old"}, {Name: "live", Exists: true}},
	}
	for name, c := range map[string]struct {
		generation backup.Generation
		want       string
	}{
		"before the erasure":              {at("clinic", -5), api.RemainsInBackups},
		"a log that leads to a clean one": {onlyLogs(at("clinic", 1)), api.RemainsInBackups},
		"the clean one":                   {clean, ""},
		"a log after it":                  {onlyLogs(at("clinic", 3)), ""},
		"a namesake, whatever its date":   {deleted(at("clinic", 3)), api.RemainsInNamesakeBackups},
		"a deleted fork":                  {deleted(at("staging", 3)), api.RemainsInForkBackups},
		"a deleted original":              {deleted(at("old", 3)), api.RemainsInOriginalBackups},
		"a stranger with its name":        {at("old", -5), ""},
		"a living original":               {at("live", -5), api.RemainsInOriginalBackups},
	} {
		if got := q.kindOf(c.generation, []backup.Generation{c.generation, clean}); got != c.want {
			t.Errorf("%s is listed as %q, want %q", name, got, c.want)
		}
	}
}

func TestARowHasTheLastEndOfItsBackupsOrNever(t *testing.T) {
	end := time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)
	files := []backups.Backup{{Group: "clinic"}, {Group: "clinic", Log: true}}
	var rows []api.Remainder
	for _, g := range []backup.Generation{{Files: files, Ends: end}, {Files: files, Ends: end.Add(-time.Hour)}, {Files: files, Stays: "it has no limit"}} {
		rows = addGeneration(rows, api.RemainsInBackups, g)
	}
	if len(rows) != 2 || rows[0].Count != 4 || !rows[0].Until.Equal(end) || rows[0].Never || !rows[1].Never || !rows[1].Until.IsZero() {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestOriginalsAreFoundThroughOtherForks(t *testing.T) {
	cat := &catalog.Catalog{Groups: []catalog.Group{{Name: "clinic"}, {Name: "first"}}}
	for _, pair := range [][2]string{{"clinic", "between"}, {"between", "first"}, {"first", "clinic"}, {"unrelated", "shop"}} {
		cat.Recoveries = append(cat.Recoveries, catalog.Recovery{Group: pair[0], Recovered: api.Recovered{Backup: prose.RecordingOf + pair[1]}})
	}
	want := []original{{Name: "between"}, {Name: "first", Exists: true}}
	if got := originalsOf(cat, "clinic"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
