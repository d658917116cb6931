package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestTopicCommands(t *testing.T) {
	_, info := startDev(t, "--nodes", "1", "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, 1)),
		"--group", "jobs", "--schema", project+"/testdata/jobs/schema.yaml")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/topics", RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", addresses(info))
			return nil
		},
	})
}

func TestBatchesHaveWholeLines(t *testing.T) {
	long := strings.Repeat("x", appendBytes) + "\n"
	for i, x := range []struct {
		data  string
		atEOF bool
		want  int
	}{
		{"a", false, 0}, {"a\nb", false, 2}, {"a\nb", true, 3}, {"", true, 0},
		{"a\n" + long, false, 2}, {long + "a\n", false, len(long)},
		{strings.Repeat("a\n", appendLines+1), true, 2 * appendLines},
	} {
		if end, batch, _ := splitBatches([]byte(x.data), x.atEOF); end != x.want || len(batch) != end || (batch == nil) != (end == 0) {
			t.Errorf("case %d: the batch has %d bytes and ends at %d, want %d", i, len(batch), end, x.want)
		}
	}
}
