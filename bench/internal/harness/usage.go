package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/shirou/gopsutil/v4/process"
)

// Usage is what a process on this machine has used since its start.
type Usage struct {
	Seconds    float64 // of processor time
	ResidentMB float64 // now
	Written    float64 // bytes sent to disks; 0 if the system does not say
}

// ReadUsage reads the usage of a process.
func ReadUsage(ctx context.Context, pid int) (Usage, error) {
	p, err := process.NewProcessWithContext(ctx, int32(pid))
	if err != nil {
		return Usage{}, err
	}
	times, timesErr := p.TimesWithContext(ctx)
	memory, memoryErr := p.MemoryInfoWithContext(ctx)
	if err := errors.Join(timesErr, memoryErr); err != nil {
		return Usage{}, err
	}
	usage := Usage{Seconds: times.User + times.System, ResidentMB: float64(memory.RSS) / (1 << 20)}
	if counters, err := p.IOCountersWithContext(ctx); err == nil { // not every system has them
		usage.Written = float64(counters.DiskWriteBytes)
	}
	return usage, nil
}

// PeakMemory returns the highest resident memory of a process in MB. Only Linux has this file.
func PeakMemory(pid int) (mb float64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := bytes.Cut(status, []byte("VmHWM:"))
	if _, err := fmt.Sscanf(string(rest), "%f kB", &mb); err != nil {
		return 0
	}
	return mb / 1024
}
