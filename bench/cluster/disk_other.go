//go:build !linux

package cluster

import "fmt"

// ownMounts returns an error, because only Linux has mount namespaces.
func ownMounts() error {
	return fmt.Errorf("fault disk-full: %w: it needs Linux", ErrFault)
}

func mountDisk(string, uint64) error  { return ErrFault }
func fillDisk(string) error           { return ErrFault }
func resizeDisk(string, uint64) error { return ErrFault }
