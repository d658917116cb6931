//go:build !linux

package run

func relaxTimers(_, _ int) {}
func restoreTimers()       {}
