//go:build !linux

package run

func relaxTimers(int) {}
func restoreTimers()  {}
