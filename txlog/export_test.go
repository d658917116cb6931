package txlog

import (
	"slices"

	"github.com/lni/dragonboat/v4/config"
)

// KeepOn replaces the file system of a host.
func KeepOn(c *Config, fs config.IFS) { c.fs = fs }

// AsBefore makes a host create its files as earlier versions did.
func AsBefore(c *Config) { c.workers = formerStepWorkers }

// Votes reports whether a replica takes itself for a voter.
func Votes(g *Group) bool { return g.votes() }

// ExpireRetentions has the effect of retainTime passing.
func ExpireRetentions(g *Group) {
	g.compactor.mu.Lock()
	defer g.compactor.mu.Unlock()
	g.compactor.retained = nil
}

// Retains reports whether a replica keeps its log from an entry on for another replica.
func Retains(g *Group, from uint64) bool {
	g.compactor.mu.Lock()
	defer g.compactor.mu.Unlock()
	return slices.ContainsFunc(g.compactor.retained, func(r retention) bool { return r.from <= from })
}
