package catalog

import (
	"encoding/json"
	"slices"
	"time"

	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/node/datadir"
)

// Recovery is the record of a recovery.
type Recovery struct {
	Group string
	shard uint64 // the group's from then on
	Token string // of the plan
	// incarnation is the group's from then on.
	incarnation uint64
	router.Recovered
}

func (c *Catalog) addRecovery(row value.Value) error {
	r := Recovery{Group: Text(row, "group"), shard: uint64(Number(row, "shard"))}
	var plan struct {
		Token       string `json:"token"`
		Incarnation uint64 `json:"incarnation"` // of a group that was restored; else one more than before
		router.Recovered
	}
	// What of a plan can't be read is left out: the rest of the record still counts.
	_ = json.Unmarshal(value.AppendJSON(nil, Field(row, "plan")), &plan)
	r.Token, r.incarnation, r.Recovered = plan.Token, plan.Incarnation, plan.Recovered
	if r.incarnation == 0 {
		r.incarnation = c.LastIncarnation(r.Group) + 1
	}
	at := Field(row, "time")
	r.Time, r.By = time.Unix(at.Seconds(), 0).UTC(), Text(row, "by")
	c.Recoveries = append(c.Recoveries, r)
	return nil
}

// RecoveriesOf is the record of a group, the last recovery first: not that of one that had
// its name before.
func (c *Catalog) RecoveriesOf(g Group) (out []router.Recovered) {
	for _, r := range c.Recoveries {
		if r.Group == g.Name && (r.Group == SystemGroup || r.shard == g.Shard || g.Origin != nil && slices.Contains(g.Origin.Formers, r.shard)) {
			out = append(out, r.Recovered)
		}
	}
	slices.SortStableFunc(out, func(a, b router.Recovered) int { return b.Time.Compare(a.Time) })
	return out
}

// LastIncarnation is the highest that a group of this name had, as far as is known: also
// one that was deleted since. 0: none was rebuilt.
func (c *Catalog) LastIncarnation(group string) (last uint64) {
	for _, r := range c.Recoveries {
		if r.Group == group {
			last = max(last, r.incarnation)
		}
	}
	return last
}

const (
	// RenewedShard is the lowest shard of a system group that was begun anew. The shards
	// of groups are counted up and stay far below; one is drawn, so that two nodes that
	// are wrongly told to begin the catalog anew, apart from each other, do not mix.
	RenewedShard = 1 << 52
	// CountersSkip is what the catalog's counters skip when it begins anew: what only the
	// lost copies knew of may have been counted, and no shard or replica is used twice.
	CountersSkip = 1_000_000
)

// IsSystem tells whether a shard is, or was, the system group's.
func IsSystem(shard uint64) bool { return shard == SystemShard || shard >= RenewedShard }

// SystemShardOf is the system group's shard as this node follows it.
func SystemShardOf(id *datadir.Identity) uint64 {
	if id.Shard != 0 {
		return id.Shard
	}
	return SystemShard
}
