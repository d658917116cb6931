package tasks

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Truncated lines and dropped lines are marked.
func TestCutOutputSaysSo(t *testing.T) {
	o := &output{now: func() time.Time { return time.Unix(1, 0) }}
	s := o.open(0, nil)
	write := func(text string) {
		t.Helper()
		if _, err := s.Write([]byte(text)); err != nil {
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

// However a process splits its writes, no moment shows more of a secret than its first three bytes.
func TestOutputMasksSecrets(t *testing.T) {
	m := newMask("", "hunter2-secret", "secret-garden", "-----BEGIN-----\r\nMIIEvQIBADAN\n")
	long := strings.Repeat("x", lineBytes-5)
	for _, c := range []struct{ written, kept string }{
		{"a hunter2-secret b\n", "a *** b"},
		{"hunter2-secrethunter2-secret hunter2-secret-garden\n", "*** ***"},
		{"> -----BEGIN-----\n> MIIEvQIBADAN\n", "> ***\n> ***"},
		{long + "hunter2-secret and more than fits beyond the limit\n", long + "***…"},
		{long + "12345hunter2-secret\n", long + "12345…"},
		{"killed at hunter2-s", "killed at ***"},
		{"a hunter\nhun", "a hunter\nhun"},
	} {
		for _, size := range []int{1, 3, 5000} {
			o := &output{now: time.Now}
			s, other := o.open(0, m), o.open(0, nil)
			for piece := range slices.Chunk([]byte(c.written), size) {
				_, _ = s.Write(piece)
				if now := texts(o.last()); strings.Contains(now, "hunt") && !strings.Contains(c.kept, "hunt") || strings.Contains(now, "MIIE") {
					t.Fatalf("%.30q in pieces of %d shows …%q", c.written, size, now[max(0, len(now)-30):])
				}
				_, _ = other.Write([]byte("|"))
			}
			s.close()
			lines := o.last()
			if got := texts(lines[:len(lines)-1]); got != c.kept {
				t.Errorf("%.30q in pieces of %d is kept as …%q", c.written, size, got[max(0, len(got)-30):])
			}
		}
	}
}
