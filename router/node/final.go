package node

import (
	"errors"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/store"
	"lockstep/router/node/datadir"
	"lockstep/router/node/join"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// final lists the errors that persist until the data folder or the version changes. It excludes
// errors that a disk, the network or a late node can cause.
var final = [...]error{
	monitor.ErrRemoved, join.ErrRefused,
	datadir.ErrUnusable, datadir.ErrLost, txlog.ErrForeignData,
	store.ErrCorrupt, txlog.ErrDamaged,
	store.ErrFormat, entry.ErrVersion, access.ErrLater, lang.ErrUnknownVersion,
}

// Final reports whether every restart would fail with the same error.
func Final(err error) bool {
	if errors.Is(err, peer.ErrWrongCluster) {
		return !errors.Is(err, peer.ErrNoCluster) // the other node may still join this cluster
	}
	return slices.ContainsFunc(final[:], func(one error) bool { return errors.Is(err, one) })
}
