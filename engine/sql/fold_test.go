package sql

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

func TestFoldFollowsTheLanguageOfTheGroup(t *testing.T) {
	g := numbers(t, 0)
	for version, want := range map[uint32]string{lang.UpkeepVersion: "[0]", lang.TenantsVersion: "[1]"} {
		g.apply(entry.Encode(&entry.Language{TimeMillis: g.nowMillis, Version: version}))
		lines, _, err := g.query(&Request{Text: "select fold('\u30ac') = fold('\u30ab\u3099')"}, Options{})
		if err != nil || lines[0] != want {
			t.Errorf("language %d: got %v, %v; want %s", version, lines, err, want)
		}
	}
}
