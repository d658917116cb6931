package txlog

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble"
	"github.com/lni/dragonboat/v4"
)

// This file has all access to private fields of the library and of its Pebble. Names and types are
// checked, so another version gives an error, and fails the tests of DropThrough and Scrub.

// private returns the address of the field at the end of a path. In a slice, it takes the only element.
func private[T any](of any, path ...string) (*T, error) {
	v := reflect.ValueOf(of)
	for _, name := range path {
		for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface || v.Kind() == reflect.Slice && v.Len() == 1 {
			if v.Kind() == reflect.Slice {
				v = v.Index(0)
			} else {
				v = v.Elem()
			}
		}
		if v.Kind() != reflect.Struct {
			v = reflect.Value{}
			break
		}
		v = v.FieldByName(name)
	}
	if !v.CanAddr() || v.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("this version of the raft library has no field %v in %T: build with the version in go.mod", path, of)
	}
	return (*T)(v.Addr().UnsafePointer()), nil
}

// snapshotRequests are two numbers of a replica, which the library itself reads and writes atomically.
type snapshotRequests struct{ lastIndex, cut *uint64 }

func snapshotRequestsOf(user dragonboat.INodeUser) (snapshotRequests, error) {
	lastIndex, noIndex := private[uint64](user, "node", "ss", "reqSnapshotIndex")
	cut, noCut := private[uint64](user, "node", "ss", "compactLogTo")
	return snapshotRequests{lastIndex, cut}, errors.Join(noIndex, noCut)
}

// allowAgain lets the library try a snapshot at the index of the last request, which may have failed.
// It still refuses one that exists.
func (r snapshotRequests) allowAgain() { atomic.StoreUint64(r.lastIndex, 0) }

// compactTo makes the library shorten the log at its next tick, as it does after a snapshot. The
// replica's last snapshot must have at least that index.
func (r snapshotRequests) compactTo(index uint64) { atomic.CompareAndSwapUint64(r.cut, 0, index) }

// pebble returns the database of the library's store.
func (s *largeStore) pebble() (*pebble.DB, error) {
	db, err := private[*pebble.DB](s.ILogDB.(checkedStore).ILogDB, "shards", "kvs", "db")
	if err != nil {
		return nil, err
	}
	return *db, nil
}

// stopRecycling makes Pebble delete each journal that it no longer needs, as it does when it has enough
// spare ones. It still uses up those that it has.
func stopRecycling(db *pebble.DB) (resume func(), err error) {
	mu, noLock := private[sync.Mutex](db, "logRecycler", "mu", "Mutex")
	limit, noLimit := private[int](db, "logRecycler", "limit")
	if err := errors.Join(noLock, noLimit); err != nil {
		return nil, err
	}
	mu.Lock()
	defer mu.Unlock()
	usual := *limit
	*limit = 0
	return func() {
		mu.Lock()
		defer mu.Unlock()
		*limit = usual
	}, nil
}
