//go:build !linux && !darwin

package run

func noCore() (before uint64) { return 0 }
func withCore(uint64)         {}
