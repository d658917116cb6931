package settings

import (
	"fmt"
	"testing"
)

func TestSizesFollowFromMemoryUnlessTheyAreGiven(t *testing.T) {
	for _, c := range []struct {
		lines   string
		goLimit int64
		want    string // MiB of memory, rows, blocks, memtables and Go's limit; number of notes
	}{
		{"memory: 256MiB", 0, "256 16 8 24 204 0"},
		{"memory: 512MiB", 0, "512 64 32 96 460 0"}, // as in the releases
		{"memory: 2GiB", 0, "2048 320 262 249 1843 0"},
		{"memory: 8GiB", 0, "8192 1344 1664 384 7372 0"},
		{"memory: 2GiB\ncache_bytes: 8MiB\nmemtable_bytes: 16MiB", 0, "2048 320 8 16 1843 0"},
		{"memory: 512MiB\ncache_bytes: 1GiB", 0, "1504 64 1024 96 1353 1"},
		{"memory: 512MiB", 4 << 30, "512 64 32 96 4096 1"},
		{"memory: 8GiB", 460 << 20, "512 64 32 96 460 1"},
		{"", 300 << 20, "512 64 32 96 300 0"},
	} {
		cfg, err := configuredBy(t, c.lines, nil)
		n := &cfg.Node
		if c.goLimit > 0 {
			cfg.divideMemory(c.goLimit)
		} else if usesCgo() {
			cfg.HeapLimit += n.CacheBytes + int64(n.MemTableBytes)
		}
		if got := fmt.Sprint(n.Memory>>20, n.RowBytes>>20, n.CacheBytes>>20, n.MemTableBytes>>20, cfg.HeapLimit>>20, len(cfg.Overridden)); err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
