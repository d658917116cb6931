package tasks

import (
	"strings"
	"testing"
	"time"
)

// Truncated lines and dropped lines are marked.
func TestCutOutputSaysSo(t *testing.T) {
	o := &output{now: func() time.Time { return time.Unix(1, 0) }}
	write := func(text string) {
		t.Helper()
		if _, err := o.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	write("one\n" + strings.Repeat("x", lineBytes) + "\n")
	write(strings.Repeat("y", lineBytes))
	write("y\n")
	if got := o.last(); len(got) != 3 || got[0].Text != "one" || strings.HasSuffix(got[1].Text, "…") || !strings.HasSuffix(got[2].Text, "y…") {
		t.Fatalf("kept %d lines, the last of which end with %q and %q", len(got), got[1].Text[lineBytes-3:], got[len(got)-1].Text[lineBytes-3:])
	}
	write(strings.Repeat("line\n", outputLines))
	if got := o.last(); len(got) != 1+outputLines || got[0].Text != "(earlier lines are not kept)" || got[1].Text != "line" {
		t.Fatalf("%d lines, the first is %q", len(got), got[0].Text)
	}
}
