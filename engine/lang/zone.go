package lang

// Zone has the rules of a time zone.
type Zone interface {
	// Offset returns how many seconds the zone's clocks are ahead of UTC at an instant.
	Offset(unixSeconds int64) int32
}

// Plain returns the environment without the zones and functions of any schema.
func (e *Env) Plain() *Env { return e.versions[e.version] }

// WithZones returns an environment whose expressions can use these zones, besides UTC. The
// caller must not change the map afterwards.
func (e *Env) WithZones(zones map[string]Zone) *Env {
	with := *e
	with.zones = zones
	return &with
}
