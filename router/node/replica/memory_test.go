package replica

import "testing"

func TestLargeGroupsGetTheMemoryThatSmallOnesLeave(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		budget int
		used   []int
		want   int
	}{
		{300, nil, 300},
		{300, []int{200 * mib, mib, mib, 0}, 298},
		{300, []int{290 * mib, 100 * mib}, 200},
		{300, []int{290 * mib, 200 * mib, 20 * mib}, 140},
		{10, []int{9 * mib, 9 * mib}, 8},
		{2000, []int{0}, 1024},
	} {
		if got := rowShare(c.budget*mib, c.used); got != c.want*mib {
			t.Errorf("%+v: got %d MiB", c, got/mib)
		}
	}
}
