package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
)

func TestSlowASeriesOfGroups(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir: "testdata/series", RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error { return useServers(addresses(startOneNode(t)))(e) }, // an export covers all groups
	})
}

func TestGroupForAgreesWithTheClients(t *testing.T) {
	t.Parallel()
	var shared struct {
		Cases []struct {
			Series, Key, Group string
			Count              int
		}
		RefusedCounts []int `json:"refused_counts"`
	}
	decode(t, string(readFile(t, "../../router/client/testdata/series.json")), &shared)
	for _, c := range shared.Cases {
		if strings.Contains(c.Key, "\x00") { // no argument can have it
			continue
		}
		if got := must(t, "group", "for", c.Series, strconv.Itoa(c.Count), c.Key); got != c.Group+"\n" {
			t.Errorf("%+v gives %q", c, got)
		}
	}
	for _, count := range shared.RefusedCounts {
		if code, out, _ := outcome(t, "group", "for", "--", "shop", strconv.Itoa(count), "acme"); code != cli.ExitUsage {
			t.Errorf("the count %d gives %q and the exit code %d", count, out, code)
		}
	}
}
