package replica

import (
	"errors"
	"fmt"
	"testing"

	"lockstep/engine/store"
	"lockstep/txlog"
)

// Any other error would end the process.
func TestATransferThatARewriteEndsIsOnlyRefused(t *testing.T) {
	if err := snapshotError(fmt.Errorf("save snapshot: %w", store.ErrReplaced)); !errors.Is(err, txlog.ErrUnfit) {
		t.Errorf("the error is %v", err)
	}
}
