package node

import (
	"errors"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/store"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
)

// final are the errors that stay until somebody changes the node's data folder or its program.
// What a disk, a network or another node that comes late explains is none of them.
var final = [...]error{
	monitor.ErrRemoved, datadir.ErrUnusable,
	store.ErrCorrupt, txlog.ErrDamaged,
	store.ErrFormat, entry.ErrVersion, access.ErrLater, lang.ErrUnknownVersion,
}

// Final tells whether a node that ended with this error would do so again, however often it is
// started.
func Final(err error) bool {
	return slices.ContainsFunc(final[:], func(one error) bool { return errors.Is(err, one) })
}
