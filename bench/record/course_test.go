package record

import (
	"testing"
	"time"
)

// A long run's course has a limited number of samples, and shows the same rates.
func TestACourseIsKeptShort(t *testing.T) {
	c := &Course{}
	for i := range 7 {
		c.samples = append(c.samples, sample{time.Duration(i) * time.Second, int64(10 * i)})
	}
	for _, want := range []int{6, 3} {
		line := c.timeline()
		if len(line) != want {
			t.Errorf("%d samples give %d moments, want %d", len(c.samples), len(line), want)
		}
		for _, m := range line {
			if m.PerSecond != 10 {
				t.Errorf("got %v per second at %v s", m.PerSecond, m.At)
			}
		}
		c.samples = thin(c.samples)
	}
}
