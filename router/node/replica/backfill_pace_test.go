package replica

import (
	"testing"
	"time"
)

func TestAChangeHurriesOnlyWhileNobodyNeedsItsPauses(t *testing.T) {
	var pace changePace
	at := time.Now()
	for _, step := range []struct {
		when    string
		after   time.Duration
		facts   paceFacts
		hurries bool
	}{
		{"at its start", 0, paceFacts{}, false},
		{"within the first window", paceWindow / 2, paceFacts{rows: 50, slowest: 50}, false},
		{"on a quiet node", paceWindow / 2, paceFacts{revisions: 2, rows: 100, slowest: 60}, true},
		{"while a copy is less than a window behind", paceWindow, paceFacts{revisions: 2, rows: 300, slowest: 100}, true},
		{"once it is further behind", paceWindow, paceFacts{revisions: 2, rows: 500, slowest: 299}, false},
		{"when it has caught up", paceWindow, paceFacts{revisions: 2, rows: 600, slowest: 550}, true},
		{"as soon as transactions come", time.Millisecond, paceFacts{revisions: 50, rows: 600, slowest: 600}, false},
		{"at the end of their window", paceWindow, paceFacts{revisions: 50, rows: 700, slowest: 700}, false},
		{"after a window without them", paceWindow, paceFacts{revisions: 50, rows: 800, slowest: 800}, true},
	} {
		at = at.Add(step.after)
		step.facts.at = at
		pace.update(step.facts)
		if pace.hurries != step.hurries {
			t.Errorf("%s, hurries is %t", step.when, pace.hurries)
		}
	}
}
