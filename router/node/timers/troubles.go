package timers

import (
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/timetable"
	"lockstep/router/zones"
)

const (
	// behindAfter is also the threshold of the alert rule.
	behindAfter = 5 * time.Minute
	// maxTroubles limits what one group adds to every heartbeat.
	maxTroubles = 8
	// surveyEvery is how often a primary looks for troubles.
	surveyEvery = 2 * time.Second
)

// Troubles returns what was recently wrong with a group's timers.
func Troubles(self *process.Process, c *replica.Replica) []api.Trouble {
	s := replica.Local[survey](c)
	s.refresh(self, c, surveyEvery)
	if f := s.Last(); f != nil && !c.ClusterPaused() { // the cluster's own trouble says why they are late
		troubles := diagnose(c.Group, f, groupMillis(self, c))
		if f.Paused && c.State.Position().Format < engine.FormatGuards {
			troubles[0].Affects += "; before format 7, abandoned uploads and replaced content may stay too"
		}
		return troubles
	}
	return nil
}

// diagnose lists the troubles of the whole group first, so that the limit cuts off lesser ones.
func diagnose(group string, f *findings, nowMillis int64) (out []api.Trouble) {
	add := func(severity, what, affects, do string) {
		out = append(out, api.Trouble{Severity: severity, Group: group, What: what, Affects: affects, Do: do})
	}
	if f.Paused {
		add(api.Notice, "the timers of "+group+" are paused", "its schedules and delayed calls don't run, and its expired files stay, like the old messages of topics that are less than half full",
			"groups begin like this after a fork, a restore or a failover; if they should run: lockstep schedule resume "+group)
	}
	late := func(kind, what, affects, do string) {
		if f.behind(kind, nowMillis) > behindAfter {
			add(api.Warning, fmt.Sprintf("%s of %s are more than %.0f minutes behind", what, group, behindAfter.Minutes()), affects, do)
		}
	}
	faster := "a backlog gives way to clients; if it doesn't shrink, check timers_per_second: lockstep group settings " + group
	late(kindSchedules, "the schedules", "their runs are late", faster)
	late(kindCalls, "the delayed calls", "they are made late", faster)
	late(kindRows, "the removals of expired rows", "the rows are invisible, but take space and slow down scans",
		"a backlog gives way to clients; if it doesn't shrink, look for a transaction across groups that holds the rows")
	if f.Failed > 0 {
		add(api.Warning, fmt.Sprintf("%s has failed delayed calls: %d", group, f.Failed), "they have used up their attempts, and had no effect",
			"find the cause with lockstep later list "+group+" --failed, then use lockstep later retry or forget")
	}
	ofGroup := len(out)
	for _, s := range f.schedules {
		name, path := "the schedule "+s.Name+" of "+group, group+" "+s.Name
		if timetable.Misdated(s) {
			add(api.Notice, name+" follows outdated rules for "+s.TimeZone, "its next run is not at the time that the clocks there show",
				fmt.Sprintf("upgrade all nodes, then run lockstep cluster format %d; it brings the rules of tzdata %s", engine.FormatGuards, zones.Version()))
		}
		if err := f.unreadable[s.Name]; err != nil {
			add(api.Warning, fmt.Sprintf("%s can't be read: %v", name, err), "it doesn't run", "correct its cron or time_zone in the schema, or upgrade the primary's node")
		}
		if r := s.Failing(); r != nil && r.OverTable() {
			add(api.Warning, name+" is failing with "+r.Code, "its last run has not reached all rows", "find the cause with lockstep schedule get "+path)
		} else if r != nil {
			affects := "its last run had no effect"
			if s.Unfinished() != nil {
				affects = "its later runs wait for the next attempt"
			}
			add(api.Warning, name+" is failing with "+r.Code, affects, "find the cause with lockstep schedule get "+path+", then: lockstep schedule retry "+path)
		}
		if s.Paused {
			add(api.Notice, name+" is paused", "it doesn't run", "lockstep schedule resume "+path)
		}
	}
	if more := len(out) - maxTroubles; more > 1 {
		api.SortTroubles(out[ofGroup:])
		out = out[:maxTroubles]
		add(api.Notice, fmt.Sprintf("the schedules of %s have %d more troubles", group, more), "", "lockstep schedule list "+group)
	}
	return out
}
