package program_test

import (
	"os"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
)

func TestNoExampleSumsAScanThatMayBeCut(t *testing.T) {
	for _, name := range []string{"bank", "priorities", "ratelimit", "reservations", "shop"} {
		src, err := os.ReadFile("../../testdata/" + name + "/schema.yaml")
		if err != nil {
			t.Fatal(err)
		}
		s := &story{t: t, env: newEnv(t), state: newMemory()}
		s.language(lang.UpkeepVersion)
		if got := s.warnings(string(src), program.CutTotals); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
}
