package store

// Metrics has the present sizes and counts of a store.
type Metrics struct {
	DiskBytes         uint64 // files of the present contents
	MemTableBytes     uint64 // write buffers in memory
	CacheBytes        int64  // block cache, shared by all stores that use it
	CacheHits         int64
	CacheMisses       int64
	L0Sublevels       int    // number of tables in level 0 that a read may have to look into
	ReadAmplification int    // the same for all levels
	CompactionDebt    uint64 // bytes to be compacted
	Compactions       int64
	Flushes           int64
	Snapshots         int // open snapshots
	TableBytes        uint64
	Tables            int64
	FlushedBytes      uint64 // written by flushes
	CompactedBytes    uint64 // written by compactions
}

// Metrics returns the store's metrics; zeros if it is closed. It takes tens of
// microseconds, so don't call it for each request.
func (s *Store) Metrics() Metrics {
	c, err := s.enter()
	if err != nil {
		return Metrics{}
	}
	defer c.leave()
	m := c.db.Metrics()
	total := m.Total()
	return Metrics{
		DiskBytes:         m.DiskSpaceUsage(),
		MemTableBytes:     m.MemTable.Size,
		CacheBytes:        m.BlockCache.Size,
		CacheHits:         m.BlockCache.Hits,
		CacheMisses:       m.BlockCache.Misses,
		L0Sublevels:       int(m.Levels[0].Sublevels),
		ReadAmplification: m.ReadAmp(),
		CompactionDebt:    m.Compact.EstimatedDebt,
		Compactions:       m.Compact.Count,
		Flushes:           m.Flush.Count,
		Snapshots:         m.Snapshots.Count,
		TableBytes:        uint64(total.TablesSize),
		Tables:            total.TablesCount,
		FlushedBytes:      m.Levels[0].TableBytesFlushed + m.Levels[0].BlobBytesFlushed,
		CompactedBytes:    total.TableBytesCompacted + total.BlobBytesCompacted,
	}
}
