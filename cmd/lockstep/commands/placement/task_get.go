package placement

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/policy/history"
	"lockstep/router/client"
)

func taskGet(a *cli.App) *cobra.Command {
	var (
		f     taskFlags
		all   bool
		since time.Duration
	)
	c := &cobra.Command{
		Use:   "get TASK",
		Short: "Show a task's state and previous holders",
		Long: `Show a task's state and the last 32 assignments of each holder slot, which every copy
keeps. --history adds older ones that the group's leaders recorded. Each keeps up to 16
MiB per group: weeks in a quiet cluster, days in a busy one.`,
		Example: `  lockstep task get sweep --history --since 48h`,
		Args:    cobra.ExactArgs(1),
		RunE: a.WithClient(&f.conn, "asking who holds the task", func(ctx context.Context, cl *client.Client, args []string) error {
			t, err := cl.Task(ctx, f.group, args[0])
			if err == nil && (all || since > 0) {
				err = addHistory(ctx, a, cl, t, since)
			}
			if err != nil {
				return err
			}
			return showTask(a, f.form, t)
		}),
	}
	f.add(c, groupUsage)
	c.Flags().BoolVar(&all, "history", false, "show all recorded assignments")
	c.Flags().DurationVar(&since, "since", 0, "how far back, such as 48h (default: all that is kept)")
	return c
}

// addHistory adds older recorded assignments to a task. since limits their age; 0 means no limit.
func addHistory(ctx context.Context, a *cli.App, cl *client.Client, t *client.Task, since time.Duration) error {
	var from time.Time
	if since > 0 {
		from = time.Now().Add(-since)
	}
	h, err := cl.History(ctx, t.Group, from)
	if err != nil {
		return err
	}
	if len(h.Missing) > 0 {
		fmt.Fprintf(a.Err, "lockstep: warning: %s did not answer, so some records may be missing\n", strings.Join(h.Missing, ", "))
	}
	rec, err := history.Read(bytes.NewReader(h.Lines))
	if err != nil {
		return fmt.Errorf("the recorded history of %s can't be read: %w", t.Group, err)
	}
	t.History = mergeAssignments(t, rec.Records, from)
	t.Truncated = slices.DeleteFunc(t.Truncated, func(list string) bool { return list == "history" })
	var doc map[string]json.RawMessage
	if err := cli.DecodeAnswer(t.Raw, &doc); err != nil {
		return err
	}
	if doc["history"], err = json.Marshal(t.History); err != nil {
		return err
	}
	if delete(doc, "truncated"); len(t.Truncated) > 0 {
		if doc["truncated"], err = json.Marshal(t.Truncated); err != nil {
			return err
		}
	}
	t.Raw, err = json.Marshal(doc)
	return err
}

// mergeAssignments merges a task's recent and recorded assignments, oldest first. Epochs are unique within
// a group, so they identify duplicates.
func mergeAssignments(t *client.Task, records []history.Record, from time.Time) []client.TaskAssignment {
	out := slices.DeleteFunc(slices.Clone(t.History), func(h client.TaskAssignment) bool { return h.Since.Before(from) })
	known := map[uint64]bool{}
	for _, h := range t.History {
		known[h.Epoch] = true
	}
	for _, r := range records { // sorted by time, so an epoch's first record is its start
		if r.Task != t.Task || r.Epoch == 0 || known[r.Epoch] {
			continue
		}
		known[r.Epoch] = true
		h := client.TaskAssignment{Holder: r.Holder, Epoch: r.Epoch, Since: r.At, Reason: string(r.Cause), Why: r.Why}
		if r.Slot > 0 {
			h.Slot = fmt.Sprintf("%s#%d", t.Task, r.Slot+1)
		}
		out = append(out, h)
	}
	slices.SortStableFunc(out, func(a, b client.TaskAssignment) int { return cmp.Compare(a.Epoch, b.Epoch) })
	return out
}
