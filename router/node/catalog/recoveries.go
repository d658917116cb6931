package catalog

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/datadir"
)

// Recovery is the record of a recovery.
type Recovery struct {
	Group string
	shard uint64 // the group's new shard
	Token string // the plan's token
	// The group was rebuilt from this replica. They are 0 if that isn't known.
	sourceShard, sourceReplica uint64
	// incarnation is the group's new incarnation.
	incarnation uint64
	// lostUntil is set if the recovery may have lost more than a million revisions.
	lostUntil uint64
	// continues is set for a restore that was part of a cluster's. It counts as a recovery.
	continues bool
	// Saved is what the cluster's backup had of the former log, if the plan knew that.
	Saved *api.SavedLog
	// Unapplied counts the entries after Revision that were kept too.
	Unapplied uint64
	api.Recovered
}

// NewShard returns the shard that the recovery has given its group.
func (r Recovery) NewShard() uint64 { return r.shard }

func (c *Catalog) addRecovery(row value.Value) error {
	r := Recovery{Group: Text(row, "group"), shard: uint64(Number(row, "shard"))}
	var plan struct {
		Token         string        `json:"token"`
		Incarnation   uint64        `json:"incarnation"` // set for a restore; otherwise the previous one plus 1
		LostUntil     uint64        `json:"lost_until"`
		Continues     bool          `json:"continues"`
		Saved         *api.SavedLog `json:"saved"`
		Unapplied     uint64        `json:"unapplied"`
		SourceShard   uint64        `json:"source_shard"`
		SourceReplica uint64        `json:"source_replica"`
		api.Recovered
	}
	// Skip unreadable parts of the plan, because the rest of the record is still useful.
	_ = json.Unmarshal(value.AppendJSON(nil, Field(row, "plan")), &plan)
	r.Token, r.incarnation, r.continues, r.Recovered = plan.Token, plan.Incarnation, plan.Continues, plan.Recovered
	if r.lostUntil = plan.LostUntil; r.incarnation == 0 {
		r.incarnation = c.LastIncarnation(r.Group) + 1
	}
	r.Saved, r.Unapplied = plan.Saved, plan.Unapplied
	r.sourceShard, r.sourceReplica = plan.SourceShard, plan.SourceReplica
	at := Field(row, "time")
	r.Time, r.By = time.Unix(at.Seconds(), 0).UTC(), Text(row, "by")
	c.Recoveries = append(c.Recoveries, r)
	return nil
}

// RecoveriesOf returns a group's recoveries, newest first. It omits those of earlier groups of the
// same name.
func (c *Catalog) RecoveriesOf(g Group) (out []api.Recovered) {
	for _, r := range c.Recoveries {
		if r.Group == g.Name && (r.Group == SystemGroup || r.shard == g.Shard || g.Origin != nil && slices.Contains(g.Origin.Formers, r.shard)) {
			out = append(out, r.Recovered)
		}
	}
	slices.SortStableFunc(out, func(a, b api.Recovered) int { return b.Time.Compare(a.Time) })
	return out
}

// WasSource reports whether a group was rebuilt from a replica. The records of earlier releases don't say that.
func (c *Catalog) WasSource(shard, replica uint64) bool {
	return slices.ContainsFunc(c.Recoveries, func(r Recovery) bool { return r.sourceShard == shard && r.sourceReplica == replica })
}

// KeptAfter returns the revisions from which a group was rebuilt after an incarnation. Restores
// of single groups don't count.
func (c *Catalog) KeptAfter(g Group, incarnation uint64) (revisions []uint64) {
	if g.Origin == nil {
		return nil
	}
	// Each recovery has its own shard and raises the incarnation by one.
	shards := append(slices.Clone(g.Origin.Formers), g.Shard)
	for _, r := range c.Recoveries {
		i := slices.Index(shards, r.shard)
		if r.Group == g.Name && (r.Backup == "" || r.continues) && i >= 0 && g.Incarnation > incarnation+uint64(len(shards)-1-i) {
			revisions = append(revisions, r.Revision)
		}
	}
	return revisions
}

// KeptAtLeast returns the planned revision of the recovery that replaced one of a group's shards.
func (c *Catalog) KeptAtLeast(g Group, shard uint64) (revision uint64, ok bool) {
	if g.Origin == nil || !slices.Contains(g.Origin.Formers, shard) {
		return 0, false
	}
	since := len(g.Origin.Formers) - slices.Index(g.Origin.Formers, shard)
	kept := c.KeptAfter(g, g.Incarnation-uint64(since))
	if kept == nil {
		return 0, false
	}
	return slices.Min(kept), true
}

const lostCounter = "lost/"

// LostCounter names the counter with the first revision of a shard that a recovery or failover lost.
func LostCounter(shard uint64) string { return lostCounter + strconv.FormatUint(shard, 10) }

func (c *Catalog) addParted(row value.Value) {
	name, ok := strings.CutPrefix(Text(row, "name"), lostCounter)
	if shard, err := strconv.ParseUint(name, 10, 64); ok && err == nil {
		if c.KeptAtMost == nil {
			c.KeptAtMost = map[uint64]uint64{}
		}
		c.KeptAtMost[shard] = uint64(Number(row, "next")) - 1
	}
}

// KeptInFailovers returns the revisions from which failovers rebuilt a group. They skip EraGap revisions.
func (c *Catalog) KeptInFailovers(g Group) (revisions []uint64) {
	for _, r := range c.RecoveriesOf(g) {
		if r.Failover != "" {
			revisions = append(revisions, r.Revision)
		}
	}
	return revisions
}

// LongGaps returns the last revision that may be lost for each revision in KeptAfter that has one.
func (c *Catalog) LongGaps(group string) (until map[uint64]uint64) {
	for _, r := range c.Recoveries {
		if r.Group == group && r.lostUntil > 0 {
			if until == nil {
				until = map[uint64]uint64{}
			}
			until[r.Revision] = max(until[r.Revision], r.lostUntil)
		}
	}
	return until
}

// Breaks returns a number that grows with each recovery, restore and failover. The catalog's own may lose records.
func (c *Catalog) Breaks() uint64 { return c.Incarnation<<32 + uint64(len(c.Recoveries)) }

// LastIncarnation returns the highest known incarnation of any group of this name, including
// deleted ones. It is 0 if none was rebuilt.
func (c *Catalog) LastIncarnation(group string) (last uint64) {
	for _, r := range c.Recoveries {
		if r.Group == group {
			last = max(last, r.incarnation)
		}
	}
	return last
}

const (
	// RenewedShard is the lowest shard of a recovered system group. Other shards count upwards and
	// stay far below. The shard is random, so that two nodes that are mistakenly told to recover the
	// catalog separately don't mix their logs.
	RenewedShard = 1 << 52
	// CountersSkip is added to the catalog's counters in a recovery. The lost replicas may have
	// counted further, and no shard or replica id may be used twice.
	CountersSkip = 1_000_000
)

// IsSystem reports whether a shard is or was the system group's.
func IsSystem(shard uint64) bool { return shard == SystemShard || shard >= RenewedShard }

// SystemShardOf returns the shard of the system group that this node follows.
func SystemShardOf(id *datadir.Identity) uint64 {
	return cmp.Or(id.Shard, SystemShard)
}

// SkippedInRenewal returns how much a counter skips when the catalog is rebuilt, because lost replicas
// may have used its next values. era is the catalog's, and next is that of the failover, or else 0.
func SkippedInRenewal(counter string, value, era, next uint64) uint64 {
	switch {
	case counter == "shard" || counter == "system_replica" || strings.HasPrefix(counter, "replica/"):
		return CountersSkip * max(next, 1) // a failover that was given up may have skipped from the same values
	case strings.HasPrefix(counter, RevisionCounter) && next > era && value > era*EraGap+EraGap/2:
		return (next - era) * EraGap // the next era's beginning is not far enough for this name
	}
	return 0
}
