package cluster

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"

	"golang.org/x/sys/unix"
)

// LimitMemory limits a process to the memory that it has now, until free is called.
func LimitMemory(pid int) (free func() error, err error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return nil, fmt.Errorf("reading the memory use of process %d: %w", pid, err)
	}
	found := regexp.MustCompile(`\nVmData:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		return nil, fmt.Errorf("the kernel does not report the memory use of process %d", pid)
	}
	kilobytes, err := strconv.ParseUint(string(found[1]), 10, 54)
	if err != nil {
		return nil, fmt.Errorf("reading the memory use of process %d: %w", pid, err)
	}
	var before unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_DATA, nil, &before); err != nil {
		return nil, fmt.Errorf("limiting the memory of process %d: %w", pid, err)
	}
	now := unix.Rlimit{Cur: kilobytes << 10, Max: before.Max}
	if err := unix.Prlimit(pid, unix.RLIMIT_DATA, &now, nil); err != nil {
		return nil, fmt.Errorf("limiting the memory of process %d: %w", pid, err)
	}
	return func() error {
		if err := unix.Prlimit(pid, unix.RLIMIT_DATA, &before, nil); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("removing the memory limit of process %d: %w", pid, err)
		}
		return nil
	}, nil
}
