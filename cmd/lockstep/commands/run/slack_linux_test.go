//go:build !cgo

package run

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

// inheritedSlack returns the timer slack that a command gets.
func inheritedSlack(t *testing.T) time.Duration {
	t.Helper()
	out, err := exec.Command("cat", "/proc/self/timerslack_ns").Output()
	if err != nil {
		t.Fatal(err)
	}
	slack, err := time.ParseDuration(strings.TrimSpace(string(out)) + "ns")
	if err != nil {
		t.Fatal(err)
	}
	return slack
}

func TestOnlyTheDefaultSlackOnTwoCoresIsRelaxedAndRestored(t *testing.T) {
	first := inheritedSlack(t)
	defer func() { replaceSlack(inheritedSlack(t), first) }()
	for _, c := range []struct {
		cores, used int
		given, want time.Duration
	}{
		{2, 2, defaultSlack, nodeSlack},
		{2, 1, defaultSlack, defaultSlack},
		{8, 2, defaultSlack, defaultSlack},
		{2, 2, time.Millisecond, time.Millisecond},
	} {
		replaceSlack(inheritedSlack(t), c.given)
		relaxTimers(c.cores, c.used)
		relaxed := inheritedSlack(t)
		restoreTimers()
		if restored := inheritedSlack(t); relaxed != c.want || restored != c.given {
			t.Errorf("%d of %d cores with %v: relaxed to %v, want %v; restored to %v", c.used, c.cores, c.given, relaxed, c.want, restored)
		}
	}
}
