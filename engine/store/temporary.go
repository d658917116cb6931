package store

import "errors"

const (
	// temporaryDir is named like contents, so that Open removes it after a crash.
	temporaryDir           = layoutPrefix + "temporary"
	temporaryMemTableBytes = 4 << 20
)

// Temporary is a store for derived data that may not fit into memory. Its failures don't
// affect the store that opened it.
type Temporary struct{ *Store }

// OpenTemporary opens an empty store within the directory of s. Only one may be open at a time.
func (s *Store) OpenTemporary() (*Temporary, error) {
	dir := s.path(temporaryDir)
	if err := s.opt.FS.RemoveAll(dir); err != nil {
		return nil, diskError("remove", dir, err)
	}
	t, err := Open(Options{Dir: dir, FS: s.opt.FS, MemTableBytes: temporaryMemTableBytes, Cache: s.opt.Cache, Log: s.opt.Log})
	if err != nil {
		return nil, err
	}
	return &Temporary{t}, nil
}

// Close closes the store and removes its files.
func (t *Temporary) Close() error {
	return errors.Join(t.Store.Close(), t.opt.FS.RemoveAll(t.opt.Dir))
}
