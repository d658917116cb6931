package partition

import (
	"lockstep/engine/keyspace"
	"lockstep/engine/store"
)

// machineStore adapts a store to the machine.
type machineStore struct{ *store.Store }

func (s machineStore) NewIter(lower, upper []byte) keyspace.Iterator {
	return s.Store.NewIter(lower, upper)
}

func (s machineStore) NewBatch() keyspace.Batch { return s.Store.NewBatch() }

// snapshotReader adapts a snapshot to views.
type snapshotReader struct{ *store.Snapshot }

func (s snapshotReader) NewIter(lower, upper []byte) keyspace.Iterator {
	return s.Snapshot.NewIter(lower, upper)
}

// StoreMetrics returns the metrics of the store; zeros if the replica is not open.
func (p *Partition) StoreMetrics() store.Metrics {
	if !p.open.Load() {
		return store.Metrics{}
	}
	return p.store.Metrics()
}

// DiskBytes returns the disk space of the replica; 0 if it is not open.
func (p *Partition) DiskBytes() uint64 {
	return p.StoreMetrics().DiskBytes
}
