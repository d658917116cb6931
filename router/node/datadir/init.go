package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"lockstep/txlog/system"
)

// RecoveryFile has an admin token. Anyone who can read the folder has full access anyway. The token
// changes at each start, and only this node accepts it.
const RecoveryFile = "recovery.token"

// initFile is an operator's order to create a cluster. Unlike a setting, it is lost with the folder. So a
// node that has lost its data never takes it for its own.
const initFile = "init.ordered"

// IdentityOf reads the identity of a folder that a node may be using. It returns os.ErrNotExist if no node has used it.
func IdentityOf(dir string) (id Identity, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, identityFile))
	if err != nil {
		return id, err
	}
	if err := json.Unmarshal(raw, &id); err != nil {
		return id, fmt.Errorf("%w: %s: %w", ErrDamaged, filepath.Join(dir, identityFile), err)
	}
	return id, nil
}

// OrderInit tells the node that waits with this folder to create a cluster.
func OrderInit(dir string) error { return os.WriteFile(filepath.Join(dir, initFile), nil, 0o600) }

// IsInitOrdered reports whether that order stands.
func IsInitOrdered(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, initFile))
	return err == nil
}

// EndInit removes the order, if there is one.
func EndInit(dir string) error {
	if err := system.Remove(filepath.Join(dir, initFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the order of lockstep cluster init: %w", err)
	}
	return nil
}
