package reconcile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"

	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/replica"
	"lockstep/txlog/system"
)

// duplicateDir has a duplicate until it is complete.
const duplicateDir = datadir.ScratchPrefix + "duplicate"

// KeepDuplicate sets a duplicate of a running replica's state aside, until that is compared with its group.
func (rc *Reconciler) KeepDuplicate(c *replica.Replica, own outvote.Timeline) error {
	rc.doubting.Lock()
	defer rc.doubting.Unlock()
	state, err := c.State.Freeze()
	if err != nil {
		return err
	}
	defer state.Close()
	r := datadir.ReplicaID{Shard: c.Shard, Replica: former.DuplicateIDs + state.Position().Index}
	if exists(rc.asideDir(r)) {
		return nil // the snapshot was interrupted
	}
	partial := filepath.Join(rc.Dir.Path, duplicateDir)
	defer func() { _ = system.RemoveAll(partial) }() // or else the next start does
	if err := rc.record(former.Doubt(r, own)); err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(partial, 0o750), os.MkdirAll(filepath.Dir(rc.asideDir(r)), 0o750)); err != nil {
		return err
	}
	part, err := rc.Replicas.OpenOffline(rc.Self.Ctx, c.Group, partial, nil)
	if err != nil {
		return err
	}
	out, in := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() { in.CloseWithError(state.Save(in, rc.Self.Ctx.Done())) })
	err = errors.Join(part.RecoverFromSnapshot(out, rc.Self.Ctx.Done()), out.Close(), part.Close())
	writing.Wait()
	if err != nil {
		return err
	}
	if err := system.Rename(partial, rc.asideDir(r)); err != nil {
		return err
	}
	return rc.syncAside()
}
