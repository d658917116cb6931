//go:build linux || darwin

package run

import "syscall"

// noCore disables core files unless the operator wants them. It returns the previous limit, which
// withCore restores for task commands.
func noCore() (before uint64) {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_CORE, &limit) != nil || wantsCore() {
		return uint64(limit.Cur)
	}
	before, limit.Cur = uint64(limit.Cur), 0
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &limit) // a lower limit is always allowed
	return before
}

// withCore restores the limit that noCore returned.
func withCore(bytes uint64) {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_CORE, &limit) == nil {
		limit.Cur = min(bytes, limit.Max)
		_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &limit) // a failure only means no core file
	}
}
