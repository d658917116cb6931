package writeback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/schema"
	"lockstep/router/client"
)

// maxExtras keeps the rows that wait for their deletion within about a gigabyte.
const maxExtras = 1_000_000

// extra is a row of the target that Where selects, and whose key the source lacks. Its exported
// fields are the params of its deletion.
type extra struct {
	Key      row    `json:"key"`
	Revision uint64 `json:"revision"`
	// Children counts the rows that refer to it and go in the same step, in the order of incoming.
	Children []int `json:"children"`

	of       *tableJob
	identity string
	pointers []pointer
	unique   []string // the values that its deletion frees, for a dry run

	staying      []int // counts the other rows that referred to it at the last attempt
	needsEarlier bool  // it has children that other steps delete
}

// findExtras reads the target's table before anything is written, so that a limit stops the run in time.
func (j *tableJob) findExtras(ctx context.Context) error {
	for after, done := "", 0; ; {
		page, err := j.client.Rows(ctx, j.Target, j.table.name, client.PageOptions{Limit: pageRows, After: after})
		if err != nil {
			return err
		}
		rows, err := j.selected(ctx, j.Target, page)
		if err != nil {
			return err
		}
		if rows, err = j.lackedBySource(ctx, rows); err != nil {
			return err
		}
		if err := j.addExtras(ctx, rows); err != nil {
			return err
		}
		done += len(page.Rows)
		j.Progress(j.table.name+" in "+j.Target, done)
		if after = page.Next; after == "" {
			return nil
		}
	}
}

// lackedBySource returns the rows whose keys the source lacks. It records those that have moved into the selection.
func (j *tableJob) lackedBySource(ctx context.Context, rows []row) (lacked []row, err error) {
	existing, err := j.find(ctx, j.Source, rows, "", client.QueryOptions{})
	if err != nil {
		return nil, err
	}
	selected, err := j.find(ctx, j.Source, rows, j.Where, client.QueryOptions{})
	if err != nil {
		return nil, err
	}
	for i, r := range rows {
		if len(existing[i]) == 0 {
			lacked = append(lacked, r)
		} else if len(selected[i]) == 0 {
			j.record(r, Kept, "it has moved into the selection: --where doesn't select it in "+j.Source)
		}
	}
	return lacked, nil
}

func (j *tableJob) addExtras(ctx context.Context, rows []row) error {
	commits, err := j.commits(ctx, rows)
	if err != nil {
		return err
	}
	target := j.target()
	for i, r := range rows {
		x := &extra{Key: row{}, Children: []int{}, of: j, identity: identify(target.name, j.table, j.table.Key, r), pointers: j.pointersOf(r)}
		if err := json.Unmarshal(r[schema.RevisionField], &x.Revision); err != nil {
			return fmt.Errorf("reading a row's revision: %w", err)
		}
		if written := max(x.Revision, commits[i]); j.protects(written) {
			j.record(r, Kept, j.onlyInTarget(written))
			continue
		}
		for _, name := range j.table.Key {
			x.Key[name] = r[name]
		}
		for name, index := range target.Indexes {
			if j.DryRun && target.Unique[name] {
				x.unique = append(x.unique, j.uniqueValue(index.Columns, r))
			}
		}
		j.extras = append(j.extras, x)
	}
	if len(j.extras) > maxExtras {
		return fmt.Errorf("--delete-extra would delete more than %d rows, so nothing was written; restore in parts, with --tables or --where", maxExtras)
	}
	return nil
}

// protects reports whether something is too new to be deleted.
func (o *Options) protects(written uint64) bool {
	return o.isAfterLimit(written) || written > o.PlannedAt
}

func (o *Options) isAfterLimit(written uint64) bool {
	return o.OverwriteUntil > 0 && written > o.OverwriteUntil
}

func (o *Options) onlyInTarget(written uint64) string {
	limit := "this command began"
	if o.isAfterLimit(written) {
		limit = "--overwrite-until"
	}
	return fmt.Sprintf("%s lacks it, but it was written at revision %d, after %s", o.Source, written, limit)
}

// moved reports for each write whether it would replace a row that Where doesn't select in the target.
// If the row changes after this, the write fails its expect step.
func (j *tableJob) moved(ctx context.Context, writes []write) ([]bool, error) {
	moved := make([]bool, len(writes))
	var rows []row
	var positions []int
	for i, w := range writes {
		if w.Revision > 0 {
			rows, positions = append(rows, w.Values), append(positions, i)
		}
	}
	if j.Where == "" || len(rows) == 0 {
		return moved, nil
	}
	found, err := j.find(ctx, j.Target, rows, j.Where, client.QueryOptions{})
	for i := range found {
		moved[positions[i]] = len(found[i]) == 0
	}
	return moved, err
}

// withoutMoved keeps a restore of one tenant from taking back rows that belong to another by now. A wrong
// update may be just what Where notices, so OverwriteMoved allows it.
func (j *tableJob) withoutMoved(ctx context.Context, writes []write) (rest []write, err error) {
	if j.OverwriteMoved {
		return writes, nil
	}
	moved, err := j.moved(ctx, writes)
	_, isRefusal := errors.AsType[*client.Problem](err)
	if isRefusal && !j.bounded {
		return nil, fmt.Errorf("--where in %s: %w; --overwrite-moved overwrites the rows without asking it there", j.Target, err)
	}
	if err != nil {
		return nil, fmt.Errorf("--where in %s: %w", j.Target, err)
	}
	why := "it has moved out of the selection: --where doesn't select it in " + j.Target
	for i, w := range writes {
		switch {
		case !moved[i]:
			rest = append(rest, w)
		case j.bounded:
			j.record(w.Values, Kept, why)
		default:
			j.record(w.Values, Refused, why+"; if it isn't another tenant's by now, add --overwrite-moved")
		}
	}
	return rest, nil
}

func (j *job) warnOnce(text string) {
	if !slices.Contains(j.warned, text) {
		j.warned = append(j.warned, text)
		j.Warn(text)
	}
}
