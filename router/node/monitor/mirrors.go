package monitor

import (
	"cmp"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/mirror"
	"lockstep/router/node/catalog"
)

// lateMirror is the delay from which status warns.
const lateMirror = time.Minute

// mirrorsOf combines the definitions of mirrors with what their holders report.
func mirrorsOf(cat *catalog.Catalog, reports []NodeReport) (all []api.MirrorStatus) {
	var reported []api.MirrorStatus
	for _, r := range reports {
		reported = append(reported, r.Mirrors...)
	}
	for _, t := range cat.Tasks {
		m := t.Definition.Mirror
		if m == nil {
			continue
		}
		s := api.MirrorStatus{Phase: api.MirrorVacant}
		for _, r := range reported {
			if r.Mirror == t.Name && r.Group == t.Group && r.Epoch > s.Epoch {
				s = r
			}
		}
		if m.Paused && s.Phase == api.MirrorVacant { // until then it may still write
			s = api.MirrorStatus{Phase: api.MirrorPaused, Version: t.Version}
		}
		s.Mirror, s.Group, s.Target, s.Schema = t.Name, t.Group, m.Target, cmp.Or(m.Schema, t.Group)
		all = append(all, s)
	}
	return all
}

func mirrorTroubles(all []api.MirrorStatus) (out []api.Trouble) {
	for _, s := range all {
		t := api.Trouble{
			Severity: api.Warning, Group: s.Group, Node: s.Node, Affects: fmt.Sprintf("the schema %s of the target %s is out of date", s.Schema, s.Target),
			Do: "fix the cause, and the mirror goes on by itself; lockstep mirror list shows admins the row, if one is the cause",
		}
		delay := (time.Duration(s.DelayMillis) * time.Millisecond).Round(time.Second)
		switch {
		case s.WaitsFor != "":
			t.What, t.Do = fmt.Sprintf("the mirror %s waits: %s", s.Mirror, s.LastError), "save what you need from PostgreSQL; then lockstep mirror resume "+s.Mirror+" replaces all rows"
		case s.Phase == mirror.Stopped, s.Phase == mirror.Retrying:
			t.What = fmt.Sprintf("the mirror %s of %s fails: %s", s.Mirror, s.Group, s.LastError)
		case s.Phase == api.MirrorPaused:
			t.Severity, t.What, t.Do = api.Notice, fmt.Sprintf("the mirror %s of %s is paused", s.Mirror, s.Group), "lockstep mirror resume "+s.Mirror
		case delay >= lateMirror:
			t.What, t.Do = fmt.Sprintf("the mirror %s of %s is %s behind", s.Mirror, s.Group, delay), "lockstep mirror list shows its progress; look at the load and the locks of PostgreSQL"
		default:
			continue
		}
		out = append(out, t)
	}
	return out
}
