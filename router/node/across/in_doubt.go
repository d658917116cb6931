package across

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

const (
	surveyEvery = 250 * time.Millisecond
	// minAge hides the parts that are decided in the usual time.
	minAge = 250 * time.Millisecond
	// These limit what one group adds to every heartbeat.
	maxListed    = 20
	maxDeadlines = 200 // two for each hold
	maxRows      = 5
)

// survey holds a replica's last known doubts.
type survey struct{ replica.Survey[api.Doubts] }

// InDoubt returns what was recently in doubt.
func InDoubt(self *process.Process, c *replica.Replica) api.Doubts {
	at, s := c.State.Position(), replica.Local[survey](c)
	if at.Prepared+at.Coordinated == 0 {
		s.Forget()
		return api.Doubts{}
	}
	s.Refresh(self, surveyEvery, func() api.Doubts {
		found, _ := readDoubts(c, self.Clock.Now()) // an unreadable replica is reported by itself
		return found
	})
	return s.Last()
}

// mayHaveDoubts spares a busy group the view, which forces a commit and passes over many deleted records.
func mayHaveDoubts(c *replica.Replica, now time.Time) bool {
	records, prepared := c.State.Unfinished()
	return slices.ContainsFunc(records, func(r *coordinator.Record) bool { return r.Status == coordinator.Prepared }) ||
		slices.ContainsFunc(prepared, func(p *participant.Prepared) bool { return isOld(p, now) })
}

func isOld(p *participant.Prepared, now time.Time) bool {
	return now.Sub(time.UnixMilli(p.SinceMillis)).Abs() >= minAge
}

func readDoubts(c *replica.Replica, now time.Time) (found api.Doubts, err error) {
	if !mayHaveDoubts(c, now) {
		return found, nil
	}
	v, err := c.State.View()
	if err != nil {
		return found, err
	}
	defer v.Close()
	prepared, err := v.Prepared()
	if err != nil {
		return found, err
	}
	for _, p := range slices.SortedFunc(slices.Values(prepared), func(a, b *participant.Prepared) int { return cmp.Compare(a.Revision, b.Revision) }) {
		if !isOld(p, now) {
			continue
		}
		if len(found.InDoubt) == maxListed {
			found.MoreInDoubt++
			continue
		}
		note, err := coordinator.Decode(p.Note)
		if err != nil {
			return found, err
		}
		d := api.InDoubt{ID: p.ID.Key, Owner: p.ID.Caller, Coordinator: note.Coordinator.Name, Group: c.Group, Status: coordinator.Prepared.String(), Since: time.UnixMilli(p.SinceMillis).UTC()}
		if d.Tables, d.Rows = v.Marked(p); len(d.Rows) > maxRows {
			d.Rows = append(d.Rows[:maxRows:maxRows], fmt.Sprintf("%d more", len(d.Rows)-maxRows))
		}
		found.InDoubt = append(found.InDoubt, d)
	}
	records, err := v.Coordinated()
	found.InDoubt, found.Deadlines = slices.Clip(found.InDoubt), deadlines(records) // reports share the list
	return found, err
}

// deadlines returns the ends of the oldest holds.
func deadlines(records []*coordinator.Record) map[string]time.Time {
	slices.SortFunc(records, func(a, b *coordinator.Record) int { return cmp.Compare(a.SinceMillis, b.SinceMillis) })
	ends := map[string]time.Time{}
	for _, r := range records {
		if r.Status == coordinator.Prepared && len(ends) < maxDeadlines {
			end := time.UnixMilli(r.DeadlineMillis).UTC()
			ends[r.ID.Key], ends[api.DeadlineKey(r.ID.Caller, r.ID.Key)] = end, end
		}
	}
	return ends
}
