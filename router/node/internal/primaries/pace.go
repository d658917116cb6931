package primaries

import (
	"maps"
	"time"
)

const (
	// maxUnrest keeps a node that fails again and again from stopping all spreading.
	maxUnrest = 10 * time.Minute
	// A group doesn't go to the same node again for refusalRest if that failed, and for returnRest if it worked.
	// A node that keeps losing its primaries would otherwise keep getting them.
	refusalRest = 30 * time.Second
	returnRest  = 10 * time.Minute
)

// pace is what the catalog's leader remembers between its rounds.
type pace struct {
	serving  map[string]bool // the nodes that answer and are in service
	changed  time.Time       // when one of them last came or went
	unrest   time.Time       // when the changes since the last calm began
	revision uint64          // of the catalog
	rests    map[route]time.Time
}

type route struct{ group, to string }

// observe notes the cluster's state. Any change may be a good reason to repeat a handover, so it ends the rests.
func (p *pace) observe(now time.Time, serving map[string]bool, revision uint64) {
	nodesChanged := p.serving == nil || !maps.Equal(p.serving, serving)
	if nodesChanged {
		if now.Sub(p.changed) >= settleTime {
			p.unrest = now
		}
		p.serving, p.changed = serving, now
	}
	if nodesChanged || revision != p.revision {
		p.revision, p.rests = revision, map[route]time.Time{}
	}
	maps.DeleteFunc(p.rests, func(_ route, end time.Time) bool { return !now.Before(end) })
}

// isCalm is false during a rolling restart, whose next step would undo the handovers.
func (p *pace) isCalm(now time.Time) bool {
	return now.Sub(p.changed) >= settleTime || now.Sub(p.unrest) >= maxUnrest
}

func (p *pace) tried(now time.Time, h Handover, worked bool) {
	rest := refusalRest
	if worked {
		rest = returnRest
	}
	p.rests[route{h.Group, h.To}] = now.Add(rest)
}

func (p *pace) isResting(group, to string) bool {
	_, rests := p.rests[route{group, to}]
	return rests
}
