package replica

import (
	"fmt"
	"strings"
	"sync"

	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/zones"
)

// namedZones limits the zones that a trouble lists, because it is part of every heartbeat.
const namedZones = 5

// outdatedZones keeps the comparison of one schema's rules with the program's.
type outdatedZones struct {
	sync.Mutex
	of    *schema.Document
	names []string
}

// ZoneTroubles says if this program has newer rules for the schema's time zones.
func (c *Replica) ZoneTroubles() []api.Trouble {
	compiled := c.State.Compiled()
	if compiled == nil || len(compiled.Doc.Zones()) == 0 {
		return nil
	}
	o := Local[outdatedZones](c)
	o.Lock()
	defer o.Unlock()
	if o.of != compiled.Doc {
		o.of, o.names = compiled.Doc, zones.Outdated(compiled.Doc)
	}
	if len(o.names) == 0 {
		return nil
	}
	names := strings.Join(o.names[:min(len(o.names), namedZones)], ", ")
	if more := len(o.names) - namedZones; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return []api.Trouble{{
		Severity: api.Notice, Group: c.Group, What: fmt.Sprintf("the schema of %s has outdated rules for %s", c.Group, names),
		Affects: "its dates and schedules may not follow the clocks there",
		Do:      fmt.Sprintf("take the rules of tzdata %s: lockstep schema apply %s FILE --update-time-zones", zones.Version(), c.Group),
	}}
}
