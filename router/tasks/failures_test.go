package tasks

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFailuresAreCountedAndExpire(t *testing.T) {
	for _, tt := range []struct {
		name, restart, how string
		exits              []int // seconds
		moves              bool  // after the last exit
		at                 int
		want               string
	}{
		{"three in a minute", "", "exit code 1", []int{1, 10, 20}, false, 21, "3 false"},
		{"three in more than a minute", "", "exit code 1", []int{1, 40, 80}, false, 81, "2 false"},
		{"longer pauses", "", "exit code 1", []int{1, 10, 20, 70, 120}, false, 121, "5 false"},
		{"works again", "", "exit code 1", []int{1, 10, 20}, false, 90, ""},
		{"moved away", "", "exit code 1", []int{1, 10, 20}, true, 619, "3 false"},
		{"moved long ago", "", "exit code 1", []int{1, 10, 20}, true, 620, ""},
		{"keeps exiting with 0", "", "", []int{1, 10, 20}, false, 21, "3 false"},
		{"exits with 0 after a long run", "", "", []int{70}, false, 71, ""},
		{"success", "on-failure", "", []int{1}, false, 2, ""},
		{"runs only once", "never", "exit code 1", []int{1}, false, 2, ""},
		{"no program", "never", NotStarted + "no such file", []int{1}, false, 2, "3 true"},
	} {
		m := NewMachine(Times{}, func(*Held) (Setup, error) { return Setup{}, nil })
		h := heldOf("sweep#2", 1)
		h.Definition.Restart = tt.restart
		m.Hold(time.Unix(0, 0), []Held{h}, nil)
		for second := range tt.at + 1 {
			now := time.Unix(int64(second), 0)
			m.Confirmed(now, now, h.Group)
			if slices.Contains(tt.exits, second) {
				m.Exited(now, m.last, tt.how)
			}
			if tt.moves && second == slices.Max(tt.exits) {
				m.Hold(now, nil, nil)
			}
		}
		got := ""
		if f := m.failures[Key{h.Group, "sweep"}]; f != nil {
			got = fmt.Sprint(f.Count, f.Unable)
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// A shell can't trap a signal that was ignored when it started. A Go program could.
func TestACommandInheritsNoIgnoredSignals(t *testing.T) {
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(Times{Lease: time.Minute})
	cfg.Allow.Commands = []string{sh}
	r := runnerOf(t, cfg)
	h := heldOf("sweep", 1)
	h.Definition.Run = []string{"sh", "-c", `for s in INT HUP PIPE; do trap "echo got $s" $s; kill -s $s $$; done
		s=TERM; trap "echo got $s; exit" $s; echo ready for $s; while :; do sleep 1; done`}
	r.Hold([]Held{h}, nil)
	r.until(t, "it is ready", func() bool { return strings.Contains(texts(r.Output(h.Key)), "ready for TERM") })
	r.Hold(nil, nil)
	r.until(t, "it has ended", func() bool { return len(r.States()) == 0 })
	for _, signal := range []string{"INT", "HUP", "PIPE", "TERM"} {
		if out := texts(r.Output(h.Key)); !strings.Contains(out, "got "+signal) {
			t.Errorf("it got no SIG%s:\n%s", signal, out)
		}
	}
}
