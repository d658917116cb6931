package partition

import (
	"errors"
	"fmt"
)

// Rewrite writes the replica's store anew, while entries are applied and reads are served. When it
// returns nil, the store's folder has nothing that was deleted or overwritten before the call.
// progress may be nil.
func (p *Partition) Rewrite(stop <-chan struct{}, progress func(doneBytes, allBytes int64)) error {
	return fmt.Errorf("rewrite the copy of group %s: %w", p.cfg.Group, errors.ErrUnsupported)
}
