package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/txlog/system"
)

// taskKeyFile is a file in the data folder with the key that signs this node's task tokens. A node
// that restarts can so hold tasks while the catalog has no majority.
const taskKeyFile = "task.key"

// TaskSigner returns this node's key for task tokens, or nil if the catalog doesn't have it.
func (au *Authority) TaskSigner() *callers.Signer {
	if k := au.taskKey.Load(); k != nil && k.Public.Equal(au.Catalog.Current().Directory().TaskKeys[k.ID]) {
		return k
	}
	return nil
}

// PublishTaskKey stores this node's key for task tokens in the catalog. It makes one if necessary.
// Calls must not overlap.
func (au *Authority) PublishTaskKey(ctx context.Context) error {
	if au.taskKey.Load() == nil {
		var seed [callers.SeedBytes]byte
		_, _ = rand.Read(seed[:]) // never fails: crypto/rand ends the process instead
		path := filepath.Join(au.Dir.Path, taskKeyFile)
		if err := system.WriteFile(path, seed[:], 0o600); err != nil {
			return fmt.Errorf("write the key for task tokens: %w", err)
		}
		au.taskKey.Store(callers.SignerOf(catalog.TaskKeyID(au.Self.ID), seed))
	}
	cat := au.Catalog.Current()
	doc, err := cat.PutTaskKey(au.taskKey.Load())
	if err == nil {
		_, err = au.Catalog.Execute(ctx, cat, doc)
	}
	return err
}

// loadTaskKey reads the key of an earlier start. One that a crash has cut short is replaced.
func (au *Authority) loadTaskKey() error {
	seed, err := os.ReadFile(filepath.Join(au.Dir.Path, taskKeyFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read the key for task tokens: %w", err)
	}
	if len(seed) == callers.SeedBytes {
		au.taskKey.Store(callers.SignerOf(catalog.TaskKeyID(au.Self.ID), [callers.SeedBytes]byte(seed)))
	}
	return nil
}

// LockedOutTasks returns the tasks that have no access while authentication is on.
func (au *Authority) LockedOutTasks() (list []api.LockedOutTask) {
	cat := au.Catalog.Current()
	for _, t := range cat.Tasks {
		for _, v := range t.Versions() {
			if why := cat.LockedOut(t, v.Definition); why != "" {
				list = append(list, api.LockedOutTask{Task: t.Name, Group: t.Group, Why: why})
				break
			}
		}
	}
	return list
}
