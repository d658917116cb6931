package erasure

import (
	"errors"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// leftoversPause lets the removals of several copies share one scrub.
	leftoversPause = 3 * time.Second
	// longestRetryPause applies to a failure that only an operator can end.
	longestRetryPause = 6 * time.Hour
)

// Leftovers removes the bytes of former copies from a node that a policy excludes. All groups share the files
// of the log, so those keep the entries of a removed copy until they are scrubbed.
type Leftovers struct {
	Self     *process.Process
	Catalog  *catalog.Store
	Replicas *replica.Set
	Policies Policies
}

// Policies is implemented by placer.Placer.
type Policies interface {
	MayStore(cat *catalog.Catalog, group string, labels map[string]string, node txlog.NodeID) error
}

// Subject returns the service's row.
func (l Leftovers) Subject() subject.Subject {
	return subject.Subject{
		Name:         "leftovers of copies",
		Run:          l.run,
		DespitePause: "It removes only what this node has deleted already.",
	}
}

// run stores nothing, so it also scrubs after each start. That covers a crash, and a policy that came after the removal.
func (l Leftovers) run() {
	ctx := l.Self.Ctx
	var hasScrubbed bool
	var covered uint64            // the removals before the last scrub
	var harmless *catalog.Catalog // the last one that excluded this node from no group
	retry := retryPause
	for process.Sleep(ctx, leftoversPause); ctx.Err() == nil; process.Sleep(ctx, leftoversPause) {
		cat, removals := l.Catalog.Current(), l.Replicas.Logs().Removals()
		isClean := hasScrubbed && removals == covered
		if isClean || cat == harmless || !l.Self.Meter.Spares(ctx, 0) { // a scrub writes files
			continue
		}
		shards := l.excludedShards(cat)
		if len(shards) == 0 {
			harmless = cat
			continue
		}
		err := l.Replicas.Logs().Scrub(ctx, shards...)
		if err == nil {
			hasScrubbed, covered = true, removals
			retry = retryPause
		} else if ctx.Err() == nil {
			l.Self.Log.Warn("this node may still have bytes of a copy that a policy excludes; retrying", "reason", err, "wait", retry)
			process.Sleep(ctx, retry)
			retry = min(2*retry, longestRetryPause)
		}
	}
}

// excludedShards returns the shards of the groups whose data this node must not store.
func (l Leftovers) excludedShards(cat *catalog.Catalog) (shards []uint64) {
	if len(cat.Policies) == 0 {
		return nil
	}
	for _, g := range cat.Groups {
		refusal, refused := errors.AsType[*api.Problem](l.Policies.MayStore(cat, g.Name, nil, l.Self.ID))
		if refused && refusal.Code != "unavailable" { // that is only doubt
			shards = append(shards, g.Shard)
		}
	}
	return shards
}
