package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/measure"
	"lockstep/router/node/process"
)

// refusalShown outlasts the pause between two attempts to send a state.
const refusalShown = 15 * time.Second

// catalogBytes of a full disk are for the catalog alone. A group that is stuck leaves it only lastCatalogBytes.
const (
	catalogBytes     = 32 << 20
	lastCatalogBytes = 2 << 20
)

// diskGuard implements txlog.Disk. The catalog may use the disk to its end, because removing a copy needs it.
type diskGuard struct {
	*measure.Meter
	set *Set
}

// lackedRoom is when a replica last had no room for a state; nil if the last piece has fitted.
type lackedRoom struct{ at atomic.Pointer[time.Time] }

func (d diskGuard) replicaOf(shard uint64) *Replica {
	all := d.set.All()
	if i := slices.IndexFunc(all, func(c *Replica) bool { return c.Shard == shard }); i >= 0 {
		return all[i]
	}
	return nil
}

// TakesEntries also passes a group whose writes have stopped. Its few entries may need this node for their majority.
// But a replica that is far behind must not take the last bytes.
func (d diskGuard) TakesEntries(shard uint64, stuck bool) bool {
	if catalog.IsSystem(shard) || stuck && d.Holds(d.set.Self.Ctx, lastCatalogBytes) {
		return true
	}
	c := d.replicaOf(shard)
	return c != nil && c.WaitsForDisks() && d.Holds(d.set.Self.Ctx, catalogBytes)
}

func (d diskGuard) LoadsState(shard uint64) bool { return catalog.IsSystem(shard) }

func (d diskGuard) FitsState(shard uint64, bytes int64) bool {
	d.BeforeWrite(0)
	if catalog.IsSystem(shard) {
		return d.Holds(d.set.Self.Ctx, bytes)
	}
	fits := !d.Full() && d.Spares(d.set.Self.Ctx, bytes)
	if c := d.replicaOf(shard); c != nil && fits {
		Local[lackedRoom](c).at.Store(nil)
	} else if c != nil {
		Local[lackedRoom](c).at.Store(new(time.Now()))
	}
	return fits
}

// LacksRoom reports whether the replica is being sent a state that doesn't fit on the disk.
func (c *Replica) LacksRoom() bool {
	at := Local[lackedRoom](c).at.Load()
	return at != nil && time.Since(*at) < refusalShown
}

// WaitsForDisks reports whether the group takes no writes, because too many of its disks are nearly full.
func (c *Replica) WaitsForDisks() bool { return c.disksFull.Load() }

var _ router.DiskRoom = (*Replica)(nil)

// WouldFillDisk implements router.DiskRoom. It knows only this node's disk.
func (c *Replica) WouldFillDisk(bytes int64) bool {
	return c.needsDisk.Load() && c.checkWritable() == nil && !c.set.Self.Meter.Spares(c.set.Self.Ctx, bytes)
}

// mayFlush is false on a full disk, whose rest the catalog needs. The log has all that is left out.
func (c *Replica) mayFlush() bool { return c.Group == catalog.SystemGroup || !c.set.Self.Meter.Full() }

// DataBytes returns the size of all replicas. What is in memory counts twice, because the log has it too.
func (rs *Set) DataBytes() (bytes int64) {
	for _, c := range rs.All() {
		if process.Closed(c.Started) {
			m := c.State.StoreMetrics()
			bytes += int64(m.DiskBytes + 2*m.MemTableBytes)
		}
	}
	return bytes
}
