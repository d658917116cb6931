package catalog

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/value"
)

const deletedCounter = "deleted_at/"

// DeletedCounter names the counter with the time at which a log's group was deleted, in milliseconds.
// It is written just before the deletion, and only from format 10 on.
func DeletedCounter(shard uint64) string { return deletedCounter + strconv.FormatUint(shard, 10) }

func (c *Catalog) addDeletedAt(row value.Value) {
	number, isOurs := strings.CutPrefix(Text(row, "name"), deletedCounter)
	shard, err := strconv.ParseUint(number, 10, 64)
	if !isOurs || err != nil {
		return
	}
	if c.deletedAt == nil {
		c.deletedAt = map[uint64]time.Time{}
	}
	c.deletedAt[shard] = time.UnixMilli(Number(row, "next")).UTC()
}

// Logs returns the shards of a group's present and former logs.
func (g *Group) Logs() []uint64 {
	if g.Origin == nil {
		return []uint64{g.Shard}
	}
	return append([]uint64{g.Shard}, g.Origin.Formers...)
}

// DeletedAt returns when the group of a log was deleted. It is zero if the group exists, or was deleted before format 10.
func (c *Catalog) DeletedAt(group string, shard uint64) time.Time {
	if g, exists := c.Group(group); exists && slices.Contains(g.Logs(), shard) { // its deletion has failed
		return time.Time{}
	}
	return c.deletedAt[shard]
}

// HasDeletedBefore reports whether DeletedAt may be before a time for any log.
func (c *Catalog) HasDeletedBefore(t time.Time) bool {
	for _, at := range c.deletedAt {
		if at.Before(t) {
			return true
		}
	}
	return false
}

// HadGroup reports whether a group with a name was ever deleted.
func (c *Catalog) HadGroup(name string) bool {
	_, had := c.reached[name]
	return had
}
