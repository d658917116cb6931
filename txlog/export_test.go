package txlog

import "github.com/lni/dragonboat/v4/config"

// KeepOn replaces the file system of a host.
func KeepOn(c *Config, fs config.IFS) { c.fs = fs }

// AsBefore makes a host create its files as earlier versions did.
func AsBefore(c *Config) { c.workers = formerStepWorkers }

// Votes reports whether a replica takes itself for a voter.
func Votes(g *Group) bool { return g.votes() }
