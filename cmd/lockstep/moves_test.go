package main

import (
	"fmt"
	"strings"
	"testing"
)

// An operator follows the replacement of a lost copy, in the console and with commands.
func TestSlowTheConsoleAndTheCommandsShowAMove(t *testing.T) {
	t.Parallel()
	v := openBrowser(t)
	_, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 4)), "--nodes", "4", "--copies", "3")
	says := func(command string, parts ...string) {
		t.Helper()
		out := must(t, append(strings.Fields(command), "--server", addresses(info))...)
		for _, part := range parts {
			if !strings.Contains(out, part) {
				t.Errorf("%s doesn't say %q:\n%s", command, part, out)
			}
		}
	}
	says("partition moves", "No copy needs to move.")
	says("group settings bank moves=manual")
	v.load("http://" + info.Nodes[0].HTTP + "/console/#/nodes")
	v.sees("#moves", "Copies move only when you ask")
	says("partition moves", "moves=manual is set for 1 group")
	says("group settings bank moves=heal heal_after=1s")
	v.completes("[data-do=pauseMoves]", "Automatic moves are paused.")

	kill(t, info.Nodes[2].PID)
	v.sees("#moves tbody", "n3 is silent")
	v.sees("#moves tbody", "blocked")
	says("partition moves bank", "Automatic moves are paused.", "n3    n4  blocked")
	says("partition moves --as manual", "no copy would move")
	says("policy explain copy --group bank", "copy of bank: n4")
	v.audit("moves")

	says("partition moves --resume")
	v.sees("#moves tbody", "done")
	says("partition moves", "No copy needs to move.", "n3    n4  done")
	says("audit", "move begun", "move done")

	// Named nodes only say where a group starts, so the healed copy is no drift.
	folder := t.TempDir()
	says("cluster export --out " + folder)
	writeFileIn(t, folder, "groups/bank/group.yaml", "{nodes: [n1, n2, n3], settings: {heal_after: 1s}}")
	says("apply --check "+folder, "0 to change")

	says("group settings bank moves=balance")
	policy := tempFile(t, "off-n1.yaml", `{policy: off-n1, task: copy, require: ["node.name != 'n1'"]}`)
	says("policy apply --dry-run "+policy, "first moves", "blocked")
}
