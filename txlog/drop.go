package txlog

import (
	"context"
	"errors"
)

// DropMargin is how many entries a log must have after the index that is given to DropThrough.
const DropMargin = largeFileIndexes + 2

// DropThrough syncs the state, and durably drops this replica's entries up to and including index.
func (g *Group) DropThrough(ctx context.Context, index uint64) error { return errors.ErrUnsupported }
