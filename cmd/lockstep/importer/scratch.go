package importer

import (
	"fmt"
	"os"

	"lockstep/txlog/system"
)

// Scratch is a temporary file that only its owner can read.
type Scratch struct {
	*os.File
	named bool
}

// NewScratch creates one. It loses its name at once, so a killed command leaves nothing behind.
// If the file system doesn't allow that, Discard removes it.
func NewScratch() (*Scratch, error) {
	f, err := system.CreateTemp("lockstep-import-")
	if err != nil {
		return nil, fmt.Errorf("%w; set %s to a folder with free space", err, system.TempVariable)
	}
	return &Scratch{f, os.Remove(f.Name()) != nil}, nil
}

// Discard closes and removes the file.
func (s *Scratch) Discard() {
	if _ = s.Close(); s.named {
		_ = os.Remove(s.Name())
	}
}
