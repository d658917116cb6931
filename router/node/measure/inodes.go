package measure

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
)

// A disk without inodes is as full as one without bytes.
const (
	// Below fewInodes, each counts as inodeBytes of free space. That many are twice the largest reserve.
	fewInodes  = 2 * reserveMost / inodeBytes
	inodeBytes = 512 << 10

	// spareInodes are kept aside as empty files, in a folder that is named like the spare file with inodesSuffix.
	spareInodes  = 128
	inodesSuffix = "-inodes"
)

// usableBytes limits the free space by the free inodes. A file system without a fixed number reports a total of 0.
func usableBytes(free, freeInodes, totalInodes uint64) uint64 {
	if totalInodes == 0 || freeInodes >= fewInodes {
		return free
	}
	return min(free, freeInodes*inodeBytes)
}

func (g *guard) inodeFile(number int) string {
	return filepath.Join(g.path+inodesSuffix, strconv.Itoa(number))
}

// takeInodes creates the empty files that are missing.
func (g *guard) takeInodes() error {
	if err := os.MkdirAll(g.path+inodesSuffix, 0o750); err != nil {
		return err
	}
	for ; g.inodes < spareInodes; g.inodes++ {
		if err := os.WriteFile(g.inodeFile(g.inodes), nil, 0o640); err != nil {
			return err
		}
	}
	return nil
}

// freeInodes removes all empty files but some.
func (g *guard) freeInodes(keep int) error {
	g.inodes = min(g.inodes, keep)
	for number := keep; number < spareInodes; number++ {
		if err := os.Remove(g.inodeFile(number)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
