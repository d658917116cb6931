package services

import (
	"context"
	"fmt"
	"sync/atomic"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/router/client"
)

// callRemoval is lockstep later forget --where.
func callRemoval(expression, group string, cl *client.Client) (*removal, error) {
	calls, err := selection.ParseCalls(expression)
	if err != nil {
		return nil, err
	}
	f := &forgetter{timers: cl.Timers(group), calls: calls}
	everDecided := false // the check after the deletion may find only undecided calls
	each := func(ctx context.Context, visit func(removable) error) (leftOut []string, _ error) {
		var tally selection.Tally
		for d, err := range calls.Each(ctx, cl, group, &tally) {
			if err != nil {
				return nil, err
			}
			detail := fmt.Sprintf("%s %.100s, %s, due at %s", d.Procedure, d.Params, d.Status, dueText(d.Due))
			forget := func(ctx context.Context) (bool, error) { return f.forgetIfSelected(ctx, d.ID) }
			if err := visit(removable{name: d.ID, detail: detail, remove: forget}); err != nil {
				return nil, err
			}
		}
		everDecided = everDecided || tally.Selected+tally.Others > 0
		if !everDecided && tally.Undecided > 0 { // probably a misspelt param
			return nil, fmt.Errorf("nothing was deleted: %s has only %s", group, tally.Warning())
		}
		if tally.Others > 0 {
			leftOut = append(leftOut, cli.Counted(tally.Others, "delayed call")+" for which the expression is false")
		}
		if tally.Undecided > 0 {
			leftOut = append(leftOut, tally.Warning())
		}
		return append(leftOut,
			"schedules, and calls that a prepared transaction across groups has yet to store",
			"rows, files and messages, and the copies of these calls in the log and in backups"), nil
	}
	return &removal{noun: "delayed call", place: "for which the expression is true", each: each}, nil
}

// forgetter deletes the calls that are still selected. It is safe for concurrent use.
type forgetter struct {
	timers *client.Timers
	calls  *selection.Calls
	// unconditional means that the cluster is too old for a condition. A call that takes over an id
	// between the reading and the deletion is then lost.
	unconditional atomic.Bool
}

// forgetIfSelected reads a call again, because its page may be old, and its status changes without a new revision.
func (f *forgetter) forgetIfSelected(ctx context.Context, id string) (bool, error) {
	d, err := f.timers.Call(ctx, id)
	if err == nil {
		if selected, _ := f.calls.Matches(&d); !selected { // the last reading counts it if it is undecided
			return false, nil
		}
		err = f.forget(ctx, &d)
	}
	if client.HasCode(err, "unknown_call") || client.HasCode(err, "conflict") { // the last reading judges its successor
		return false, nil
	}
	return err == nil, err
}

func (f *forgetter) forget(ctx context.Context, d *client.DelayedCall) error {
	if !f.unconditional.Load() {
		err := f.timers.ForgetCallIf(ctx, d.ID, d.Revision)
		if !refusesCondition(err) {
			return err
		}
		f.unconditional.Store(true)
	}
	return f.timers.ForgetCall(ctx, d.ID)
}

// refusesCondition reports whether the cluster is too old for ForgetCallIf. The id and the revision
// come from the cluster, so nothing else in the request can be wrong.
func refusesCondition(err error) bool {
	oldNode := client.HasCode(err, "malformed")
	oldFormat := client.HasCode(err, "invalid")
	return oldNode || oldFormat
}

// fileRemoval is lockstep file remove --prefix.
func fileRemoval(text, group string, cl *client.Client) (*removal, error) {
	prefix, err := selection.ParsePrefix(text)
	if err != nil {
		return nil, err
	}
	files := cl.Files(group)
	each := func(ctx context.Context, visit func(removable) error) ([]string, error) {
		for f, err := range prefix.Files(ctx, files, client.ReadOptions{}) {
			if err != nil {
				return nil, err
			}
			remove := func(ctx context.Context) (bool, error) { return removeIfPresent(ctx, files, f.Path) }
			if err := visit(removable{name: f.Path, detail: fileSize(f.Size), remove: remove}); err != nil {
				return nil, err
			}
		}
		leftOut, err := prefix.LeftOut(ctx, files)
		return append(leftOut,
			"the content of removed files, which stays for an hour, and its copies in the log and in backups",
			"files in other folders, delayed calls, messages and rows, even those that name these files"), err
	}
	return &removal{noun: "file", place: "below " + string(prefix), each: each}, nil
}

// removeIfPresent needs no condition, because a file that was replaced is still in the folder.
func removeIfPresent(ctx context.Context, files *client.Files, path string) (bool, error) {
	_, err := files.Remove(ctx, path, client.RemoveFileOptions{})
	if client.HasCode(err, "unknown_file") {
		return false, nil
	}
	return err == nil, err
}
