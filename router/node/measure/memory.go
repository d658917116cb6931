package measure

import (
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/shirou/gopsutil/v4/mem"
)

const (
	// BaseMemory is the least that a node gets by default, however small its machine is.
	BaseMemory = 512 << 20
	// MinMemory is the least that a node can be given. The program and its log need half of it.
	MinMemory = 256 << 20
)

// DefaultMemory returns the bytes for each of so many nodes that share this machine, or this
// process's cgroup if that has less.
func DefaultMemory(nodes int) int64 {
	var machine uint64
	if v, err := mem.VirtualMemory(); err == nil {
		machine = v.Total
	}
	cgroup, _ := memlimit.FromCgroup() // 0 without a limit, and on other systems than Linux
	return defaultMemory(machine, cgroup, nodes)
}

// defaultMemory divides a quarter, in whole MiB. The rest is for the system's cache of files, which
// holds tables compressed, and for tasks.
func defaultMemory(machine, cgroup uint64, nodes int) int64 {
	if cgroup > 0 && (machine == 0 || cgroup < machine) {
		machine = cgroup
	}
	each := min(machine/4/uint64(max(nodes, 1)), math.MaxInt/2)
	return max(int64(each>>20<<20), BaseMemory)
}
