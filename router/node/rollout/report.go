package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
)

// alarmFor is how long a failure is reported after the former version has returned. Nothing is left
// to repair then, so nothing else would end the report.
const alarmFor = time.Hour

// Short abbreviates a version's id for people.
func Short(id string) string { return id[:min(len(id), 12)] }

// Summary names the versions, for the audit log.
func (r *Rollout) Summary() string {
	text := "version " + Short(r.To.ID)
	if r.HasFailed() && r.Node != "" {
		text += " on " + r.Node
	}
	switch {
	case r.HasFailed() && r.From.Number == 0:
		return text + "; nothing runs"
	case r.HasFailed():
		return text + "; back to " + r.former()
	case r.From.Number == 0 || r.From.ID == r.To.ID:
		return text
	}
	return text + " replaces " + r.former()
}

func (r *Rollout) former() string {
	if r.From.ID == "" {
		return "the definition without a program"
	}
	return "version " + Short(r.From.ID)
}

// outage joins the sentences of Down.
func (r *Rollout) outage() string { return strings.Join(slices.Sorted(maps.Values(r.Down)), "; ") }

// Alarms reports whether operators should hear of a failure: it is recent, or the task is down.
func (r *Rollout) Alarms(now time.Time) bool {
	return r.HasFailed() && (r.Watches() || r.From.Number == 0 || now.Sub(r.Ended) < alarmFor)
}

// Trouble describes the rollout for the cluster's status, if there is something to say.
func (r *Rollout) Trouble(group, task string, now time.Time) (t api.Trouble, ok bool) {
	t = api.Trouble{Severity: api.Notice, Group: group, Node: r.Node, Output: strings.Join(r.Output, "\n")}
	version := fmt.Sprintf("version %s of the task %s of %s", Short(r.To.ID), task, group)
	if r.Status == api.RolloutRunning {
		t.What = strings.TrimSuffix(version+" is being rolled out: "+r.Why, ": ")
		t.Affects = "its holders are replaced one at a time"
		t.Do = "wait; lockstep task get " + task + " shows the progress"
		return t, true
	}
	if r.Node != "" {
		version += " has failed on " + r.Node
	} else {
		version += " has failed"
	}
	t.What = version + ": " + r.Why
	t.Do = "fix the cause, and deploy again: lockstep task deploy " + task + " PROGRAM"
	switch {
	case r.From.Number == 0:
		t.Severity, t.Affects = api.Warning, "the task is not running, because it has no former version"
		t.Do = "fix the cause, and deploy again with all settings: lockstep task deploy " + task + " PROGRAM …"
	case len(r.Down) > 0:
		t.Severity, t.Affects = api.Warning, r.outage()+"; "+r.former()+" has returned, but doesn't stay up"
		t.Do = "lockstep task logs " + task + " shows why; fix the cause, or deploy a version that works: lockstep task deploy " + task + " PROGRAM"
	case r.Underway():
		t.Severity, t.Affects = api.Warning, "its holders are returning to "+r.former()
	default:
		t.Affects = "its holders have returned to " + r.former()
	}
	return t, r.Alarms(now)
}
