package store

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

const (
	// temporaryDir is named like contents, so that Open removes it after a crash.
	temporaryDir           = layoutPrefix + "temporary"
	temporaryMemTableBytes = 4 << 20
)

// Temporary is a store for derived data that may not fit into memory. Its failures don't
// affect the store that opened it.
type Temporary struct {
	*Store
	of      *temporaries
	name    string
	removal sync.Once
}

// temporaries lists the directories of the open temporary stores.
type temporaries struct {
	mu    sync.Mutex
	names []string
}

// OpenTemporary opens an empty store within the directory of s.
func (s *Store) OpenTemporary() (*Temporary, error) {
	ts := &s.temporaries
	ts.mu.Lock()
	defer ts.mu.Unlock()
	name := temporaryDir
	for n := 2; slices.Contains(ts.names, name); n++ {
		name = fmt.Sprintf("%s-%d", temporaryDir, n)
	}
	dir := s.path(name)
	if err := s.opt.FS.RemoveAll(dir); err != nil {
		return nil, diskError("remove", dir, err)
	}
	t, err := Open(Options{Dir: dir, FS: s.opt.FS, MemTableBytes: temporaryMemTableBytes, Cache: s.opt.Cache, Log: s.opt.Log})
	if err != nil {
		return nil, err
	}
	ts.names = append(ts.names, name)
	return &Temporary{Store: t, of: ts, name: name}, nil
}

// Close closes the store and removes its files. A second Close does nothing, because another
// store may have the directory by then.
func (t *Temporary) Close() (err error) {
	t.removal.Do(func() {
		err = errors.Join(t.Store.Close(), t.opt.FS.RemoveAll(t.opt.Dir))
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		t.of.names = slices.DeleteFunc(t.of.names, func(name string) bool { return name == t.name })
	})
	return err
}
