package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/router/client"
)

// featureState is what the group of a featureTrial holds at the end.
type featureState struct {
	rows      map[string][]featureRow // by table
	timers    client.TimersInfo
	imports   []client.ImportProgress
	dead      []featureRow // the numbers of the dead messages
	unsettled error        // the work that didn't end
}

// featureRow has the columns of all tables of featureSchema.
type featureRow struct {
	N, Revision, Age int
	Text             string
	Zip              json.RawMessage
	Due, At          time.Time
}

// check runs the checks after the clients have stopped. If clocks have jumped, leases may have
// ended early.
func (t *featureTrial) check(ctx context.Context, clocksJumped bool) (Checks, error) {
	if clocksJumped {
		t.sent.log.lease = 0
	}
	s, err := t.read(ctx)
	if err != nil {
		return nil, fmt.Errorf("checking %s: %w", t.group, err)
	}
	copies, err := t.cluster.auditCopies(ctx, t.group)
	if err != nil {
		return nil, err
	}
	copies[0].Name = "features_" + copies[0].Name
	return append(t.sent.check(s), checkDownloads(t.files.sums, t.files.downloads), copies[0]), nil
}

// read lets the timers finish their work, pauses them, and reads everything.
func (t *featureTrial) read(ctx context.Context) (*featureState, error) {
	s, cl := &featureState{rows: map[string][]featureRow{}}, t.cluster.Client()
	before, err := cl.Timers(t.group).Info(ctx)
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, doubtTime)
	defer cancel()
	s.unsettled = poll(waiting, "the timers have done their work", func(ctx context.Context) error {
		now, err := cl.Timers(t.group).Info(ctx)
		if err != nil {
			return err
		}
		brief, err := cl.Files(t.group).Page(ctx, client.ListFilesOptions{Prefix: briefFolder})
		switch {
		case err != nil:
			return err
		case len(brief.Files) > 0:
			return fmt.Errorf("the expired file %s is still there", brief.Files[0].Path)
		case now.Calls.Pending > 0 || int(now.Expiry.Removed) < t.sent.handled || now.Schedules[0].Committed == before.Schedules[0].Committed:
			return fmt.Errorf("they are at %s", now.Raw)
		}
		return nil
	})
	if s.timers, err = cl.Timers(t.group).Pause(ctx); err != nil {
		return nil, err
	}
	for _, table := range []string{"handled", "made", "sessions", "runs", "items"} {
		err := eachOf(ctx, t.cluster, t.group, table, func(r featureRow) { s.rows[table] = append(s.rows[table], r) })
		if err != nil {
			return nil, err
		}
	}
	dead, err := t.bury(ctx, cl, 0)
	if err != nil {
		return nil, err
	}
	for _, m := range dead {
		s.dead = append(s.dead, featureRow{N: messageNumber(m.Value)})
	}
	s.imports, err = cl.Imports(ctx, t.group, "items")
	return s, errors.Join(err, t.files.read(ctx, cl))
}

// check compares the acknowledged work with the group's state.
func (w *featureWork) check(s *featureState) Checks {
	checks := w.log.check()
	for i := range checks {
		checks[i].Name = "topic_" + checks[i].Name
	}
	messages := w.log.messages
	handled, made, items := eachOnce(s.rows["handled"], messages), eachOnce(s.rows["made"], messages), eachOnce(s.rows["items"], w.imported)
	if c := s.timers.Calls; int(c.Made) != messages || c.Failed > 0 {
		made.add("the group counts %d calls made and %d failed", c.Made, c.Failed)
	}
	for _, r := range s.rows["items"] {
		if r.Text != itemText(r.N) {
			items.add("row %d has the text %q", r.N, r.Text)
		}
	}
	if all := int64(w.imported); len(s.imports) != 1 || s.imports[0].Position != all || s.imports[0].ImportCounts != (client.ImportCounts{Inserted: all}) {
		items.add("the group has recorded the imports %+v", s.imports)
	}
	buried := eachOnce(slices.Concat(s.dead, w.discarded), messages)
	var expired finding
	if s.unsettled != nil {
		expired.add("%v", s.unsettled)
	}
	if left := len(s.rows["sessions"]); left > 0 || int(s.timers.Expiry.Removed) != messages {
		expired.add("%d expired rows are visible, and the group counts %d removed ones", left, s.timers.Expiry.Removed)
	}
	return append(checks,
		handled.check("topic_handled_once", "%d messages, each acknowledged in a transaction", messages),
		buried.check("topic_dead_or_discarded", "%d dead messages are left, and %d were discarded", len(s.dead), len(w.discarded)),
		made.check("timers_calls_once", "%d delayed calls", messages),
		checkLatestRuns(s.rows["runs"], s.timers.Schedules[0]),
		expired.check("timers_caught_up", "%d rows have expired, and no expired file or due call is left", messages),
		items.check("imported_once", "%d rows", w.imported),
		checkAges(s.rows, w.conversions))
}

// eachOnce finds out whether the rows have the numbers from 0 to count-1, each once.
func eachOnce(rows []featureRow, count int) (f finding) {
	times := make([]int, count)
	for _, r := range rows {
		if r.N < 0 || r.N >= count {
			f.add("number %d has a row, but was never sent", r.N)
			continue
		}
		times[r.N]++
	}
	for n, found := range times {
		if found != 1 {
			f.add("number %d has %d rows", n, found)
		}
	}
	if count == 0 {
		f.add("nothing was sent")
	}
	return f
}

// checkLatestRuns is checkRuns for a paused schedule that may miss runs, but must count them.
func checkLatestRuns(runs []featureRow, state client.ScheduleInfo) Check {
	var f finding
	var missed int64
	for i, r := range runs {
		if r.At.Before(r.Due) {
			f.add("the run due at %v was made at %v", r.Due, r.At)
		}
		if i == 0 {
			continue
		}
		if r.Due.Equal(runs[i-1].Due) {
			f.add("the run due at %v was made twice", r.Due)
		}
		missed += r.Due.Unix() - runs[i-1].Due.Unix() - 1
	}
	if len(runs) == 0 || int(state.Committed) != len(runs) || int64(state.Missed) < missed || state.Failed > 0 {
		f.add("the group counts %d runs, %d missed and %d failed ones, but has %d rows with %d missing between them",
			state.Committed, state.Missed, state.Failed, len(runs), missed)
	}
	return f.check("timers_runs_once", "%d runs, %d missed", len(runs), missed)
}

// checkAges checks that each row went through all later conversions once.
func checkAges(tables map[string][]featureRow, conversions int) Check {
	var f finding
	count := 0
	for table, rows := range tables {
		for _, r := range rows {
			zip := strconv.Itoa(r.Revision)
			if conversions%2 == 1 {
				zip = strconv.Quote(zip)
			}
			if count++; r.Age != ageAfter(conversions) || table == "items" && string(r.Zip) != zip {
				f.add("a row of %s from revision %d has the age %d instead of %d, and the zip %s", table, r.Revision, r.Age, ageAfter(conversions), r.Zip)
			}
		}
	}
	return f.check("rows_converted", "%d rows after %d conversions", count, conversions)
}

// checkDownloads checks that each download had a whole version, and none that was replaced before.
func checkDownloads(sums []string, downloads []download) Check {
	var f finding
	for _, d := range downloads {
		if !slices.Contains(sums[d.first:d.last+1], d.sum) {
			f.add("a download during the versions %d to %d has the SHA-256 %s, which is of version %d", d.first, d.last, d.sum, slices.Index(sums, d.sum))
		}
	}
	return f.check("files_whole", "%d downloads of %d versions", len(downloads), len(sums))
}
