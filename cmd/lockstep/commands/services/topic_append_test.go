package services

import (
	"strings"
	"testing"
)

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
