package trial

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

// This is a short form of "make day": operators' actions and failures on five real processes with a
// client running all the time.
func TestSlowADay(t *testing.T) {
	ctx := benchtest.Context(t)
	dir := benchtest.Folder(t)
	var told []string
	result, err := RunDay(ctx, DayConfig{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "day"},
		Connections: 5, Accounts: 100, Rows: 2000, ReplaceAfter: 2 * time.Second, Seed: 1,
		OnEvent: func(e DayEvent) { told = append(told, e.Event) },
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range result.Events {
		doc, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s", doc)
		// Transactions must continue during all events: the limit is far below a client's patience.
		if limit := (30 * time.Second).Seconds() * 1000; e.Gap > limit || e.Gap == 0 {
			t.Errorf("event %s: the longest gap was %.0f ms", e.Event, e.Gap)
		}
	}
	if want := strings.Join(DayEvents(), " "); strings.Join(told, " ") != want {
		t.Errorf("got the events %v, want %s", told, want)
	}
	if result.Operations == 0 || result.Unknown != result.Resolved {
		t.Errorf("%d operations in the history, %d of %d unknown outcomes resolved", result.Operations, result.Resolved, result.Unknown)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 0 {
		t.Errorf("the run left the files %v, %v", left, err)
	}
}

func TestAnUpgradeMustEndInTheNewestFormat(t *testing.T) {
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" {
			fmt.Fprint(w, `{}`)
			return
		}
		fmt.Fprint(w, `{"version": 6, "newest": 6}`)
	}))
	defer stale.Close()
	c, err := cluster.Open(t.Context(), cluster.Config{Servers: []string{stale.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(false)
	d := &day{DayConfig: &DayConfig{}, trial: &trial{cluster: c}}
	if _, err := raiseFormat(t.Context(), d, 7); err == nil || !strings.Contains(err.Error(), "ends in format 6 instead of 7") {
		t.Errorf("got %v", err)
	}
}
