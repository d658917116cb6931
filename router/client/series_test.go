package client_test

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"lockstep/router/client"
)

func TestGroupForAgreesWithTheOtherClients(t *testing.T) {
	var shared struct {
		Cases []struct {
			Series, Key, Group string
			Count              int
		}
		RefusedCounts []int `json:"refused_counts"`
	}
	text, err := os.ReadFile("testdata/series.json")
	if err == nil {
		err = json.Unmarshal(text, &shared)
	}
	if err != nil || len(shared.Cases) == 0 {
		t.Fatal("no cases:", err)
	}
	for _, c := range shared.Cases {
		if got, err := client.GroupFor(c.Series, c.Count, c.Key); got != c.Group || err != nil {
			t.Errorf("%+v gives %q, %v", c, got, err)
		}
	}
	for _, count := range shared.RefusedCounts {
		if got, err := client.GroupFor("shop", count, "acme"); err == nil {
			t.Errorf("the count %d gives %s", count, got)
		}
	}
	if got, err := client.GroupFor("shop", 16, "M\xfcller"); err == nil {
		t.Errorf("Latin-1 gives %s", got)
	}
}

// Keys are often numbered, sometimes in steps. A weak hash would leave groups empty then.
func TestGroupForSpreadsNumberedKeys(t *testing.T) {
	const perGroup = 1000
	for _, count := range []int{2, 3, 10, 16, 64} {
		for _, form := range []string{"%d", "%d000", "tenant-%08x"} {
			keys := map[string]int{}
			for i := range count * perGroup {
				group, _ := client.GroupFor("shop", count, fmt.Sprintf(form, i))
				keys[group]++
			}
			for group, n := range keys {
				if len(keys) != count || n < perGroup*0.85 || n > perGroup*1.15 {
					t.Errorf("keys like %s: %s of %d groups has %d", form, group, count, n)
				}
			}
		}
	}
}
