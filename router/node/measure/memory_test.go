package measure

import "testing"

func TestDefaultMemoryIsAQuarterOfTheMachineOrCgroup(t *testing.T) {
	for _, c := range []struct {
		machine, cgroup uint64
		nodes           int
		want            int64
	}{
		{16384, 0, 1, 4096}, {16384, 0, 3, 1365}, {16384, 0, 9, 512},
		{16384, 4096, 1, 1024}, {4096, 16384, 1, 1024}, {0, 4096, 1, 1024},
		{1024, 0, 1, 512}, {0, 0, 1, 512},
	} {
		if got := defaultMemory(c.machine<<20, c.cgroup<<20, c.nodes); got != c.want<<20 {
			t.Errorf("%+v, in MiB: got %d bytes", c, got)
		}
	}
}
