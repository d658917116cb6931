package router

import (
	"cmp"
	"fmt"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/router/api"
	"lockstep/router/settings"
)

// A folder's retention is a default for writers and admins, and a limit for custom roles.

// RetentionCapper is a Catalog that knows whether its group's format has file.AtMost.
type RetentionCapper interface{ CapsRetention() bool }

// limitedBy reports whether a folder's retention limits the caller.
func (t *transfer) limitedBy(folder time.Duration) bool {
	v := t.viewer()
	return folder > 0 && v.restricted() && !v.writes(t.Group)
}

// retention returns the RetainMillis with which a step goes to the log.
func (t *transfer) retention(c Catalog, step *file.Step, folder time.Duration) int64 {
	if step.Begin {
		return cmp.Or(step.RetainMillis, folder.Milliseconds())
	}
	if step.RetainMillis == 0 && t.limitedBy(folder) {
		// The upload may have begun with more rights, or before the folder got its retention.
		if group, ok := c.(RetentionCapper); ok && group.CapsRetention() {
			return file.AtMost(folder.Milliseconds())
		}
	}
	return step.RetainMillis
}

// checkRetention refuses a step that asks for more than the caller's limit.
func (t *transfer) checkRetention(w *file.Write) *api.Problem {
	if w.Step.RetainMillis == 0 || w.Step.Cancel {
		return nil
	}
	limits, _ := fileSettings(t.local.catalog()) // the operation reports the problem
	name, who := file.Folder(w.Path), t.Caller.Who()
	folder := limits.Folders[name].Retain
	if !t.limitedBy(folder) || w.Step.RetainMillis <= folder.Milliseconds() {
		return nil
	}
	if t.local.Judge(who, new(w.Operation())).Refusal != nil {
		return &api.Problem{Code: access.Code, Detail: access.FileRefusal(who.Name, true)} // it learns nothing about the folder
	}
	return &api.Problem{Code: access.Code, Detail: fmt.Sprintf(
		"retain: the folder %s keeps files for %s, and only a writer or an admin may keep one longer; leave out retain, or shorten it", name, settings.Span(folder))}
}

// refuseUnlessFinished returns the outcome of an upload that finished while it was allowed, or else a refusal.
func (t *transfer) refuseUnlessFinished(w *file.Write, refusal *api.Problem) (stepResult, *api.Problem) {
	if !w.Step.Finish {
		return stepResult{}, refusal
	}
	refusal.Unknown = t.local.Pending(t.callersID(w.Key))
	earlier, p := t.takeHere(&fileStep{Kind: stepRecall, Write: *w, Level: "linearizable"})
	if p == nil && earlier.Stored == nil {
		p = refusal
	}
	return earlier, p
}
