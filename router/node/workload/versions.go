package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/rollout"
	"lockstep/router/tasks"
)

// maxTaskFiles limits the versions, and the programs, that are read for a task. Only files that
// were stored by hand can reach it.
const maxTaskFiles = 1000

// shelf has the stored versions and programs of a task.
type shelf struct {
	versions, programs []rollout.File // newest first
	definitions        map[string]*tasks.Definition
	bytes              map[string]int64 // by program
}

// shelfLock is held by a group's primary while it stores a version and removes old ones. So no
// program is removed between the check that it exists and the version that names it.
type shelfLock struct{ sync.Mutex }

// readShelf reads a task's files. A file is a version only if it has the name and the content of one.
func readShelf(c *replica.Replica, task string) (shelf, error) {
	s := shelf{definitions: map[string]*tasks.Definition{}, bytes: map[string]int64{}}
	v, err := c.State.View()
	if err != nil {
		return s, err
	}
	defer v.Close()
	files := v.Files()
	list := func(prefix string) []file.File {
		all, _ := files.List(prefix, "", maxTaskFiles)
		all = slices.DeleteFunc(all, func(f file.File) bool { return !f.IsVersion() || f.Path != prefix+f.SHA256.String() })
		slices.SortFunc(all, func(a, b file.File) int { return cmp.Compare(b.Revision, a.Revision) })
		return all
	}
	describe := func(f file.File) rollout.File {
		return rollout.File{ID: f.SHA256.String(), Revision: f.Revision, Stored: time.UnixMilli(f.ModifiedMillis).UTC()}
	}
	for _, f := range list(tasks.ProgramPath(task, "")) {
		s.programs, s.bytes[f.SHA256.String()] = append(s.programs, describe(f)), f.Size
	}
	for _, f := range list(tasks.VersionPath(task, "")) {
		var doc []byte
		for f.Size <= file.MaxPieceBytes && int64(len(doc)) < f.Size {
			piece, err := file.OpenPiece(files.Piece(f.Number, int64(len(doc))))
			if err != nil {
				return s, fmt.Errorf("read %s: %w", f.Path, cmp.Or(files.Err(), err))
			}
			doc = append(doc, piece.Data...)
		}
		if d, err := tasks.Stored(doc); err == nil && d.Program != nil {
			version := describe(f)
			version.Program = d.Program.SHA256
			s.versions, s.definitions[version.ID] = append(s.versions, version), d
		}
	}
	return s, files.Err()
}

// TaskVersions lists the versions that a group has of a task, whether that is defined or not.
func (wl *Runner) TaskVersions(ctx context.Context, group, name string) (api.TaskVersions, error) {
	out := api.TaskVersions{Task: name, Group: group, Versions: []api.TaskVersion{}}
	c := wl.Replicas.Get(group)
	if c == nil {
		err := wl.Remote.AskGroup(ctx, group, remote.Question{Op: "versions", Group: group, Task: name}, &out)
		return out, err
	}
	wl.catchUp(ctx, c) // without a majority, this copy still knows what can be started
	s, err := readShelf(c, name)
	row, defined := wl.Catalog.Current().TaskOf(group, name)
	for _, f := range s.versions {
		v := api.TaskVersion{ID: f.ID, Stored: f.Stored, Bytes: s.bytes[f.Program], Status: api.VersionStored, Definition: s.definitions[f.ID]}
		if defined && row.Rollout != nil {
			v.Status = row.Rollout.StatusOf(f.ID)
		}
		// In a fork, the stored definition names the original. Whoever starts it must not change that.
		v.Definition.Group = group
		out.Versions = append(out.Versions, v)
	}
	return out, err
}

// storeVersion has the group's primary store a canonical definition as the task's newest version.
func (wl *Runner) storeVersion(ctx context.Context, group, name, doc string) error {
	if wl.led(group) != nil {
		if err := wl.storeVersionHere(ctx, group, name, doc); !errors.Is(err, errNotPrimary) {
			return err
		}
	}
	return wl.Remote.AskGroup(ctx, group, remote.Question{Op: "store_version", Group: group, Task: name, Document: doc}, new(any))
}

// errNotPrimary makes the asker try the next node.
var errNotPrimary = &api.Problem{Code: "starting", Detail: "this node is not the group's primary"}

func (wl *Runner) storeVersionHere(ctx context.Context, group, name, doc string) error {
	c := wl.led(group)
	if c == nil {
		return errNotPrimary
	}
	d, err := tasks.Stored([]byte(doc))
	if err != nil {
		return err
	}
	lock := replica.Local[shelfLock](c)
	lock.Lock()
	defer lock.Unlock()
	if !wl.catchUp(ctx, c) {
		return errNotPrimary
	}
	s, err := readShelf(c, name)
	if err != nil {
		return err
	}
	if _, ok := s.bytes[d.Program.SHA256]; !ok {
		return &api.Problem{Code: file.CodeUnknown, Group: group, Detail: fmt.Sprintf(
			"the group %s lacks the program: upload it as the file %s first, as lockstep task deploy does", group, tasks.ProgramPath(name, d.Program.SHA256))}
	}
	// An older version is written again, so that it is the last to be removed.
	if id := tasks.VersionID([]byte(doc)); len(s.versions) == 0 || s.versions[0].ID != id {
		write := file.Write{Path: tasks.VersionPath(name, id), Key: "version", Type: "application/json", Data: []byte(doc), Step: file.Step{Begin: true, Finish: true}}
		if _, err := c.Operate(ctx, write.Operation()); err != nil {
			return notStored(group, err)
		}
	}
	if err := wl.prune(ctx, c, name); err != nil {
		wl.Self.Log.Warn("old versions of a task stay until its next deployment", "group", group, "task", name, "reason", err)
	}
	return nil
}

// notStored explains a failed write of a version. Even if its outcome is unknown, the task is unchanged.
func notStored(group string, err error) error {
	p := &api.Problem{Code: "unavailable", Detail: err.Error()}
	if known, ok := errors.AsType[*api.Problem](err); ok {
		p = known
	} else if abort, ok := errors.AsType[*program.Abort](err); ok {
		p = api.EngineProblem(abort.Code, abort.Message)
	}
	return &api.Problem{Code: p.Code, Group: group, Detail: "the task is unchanged, because its group can't store the version: " + p.Detail}
}

// prune removes a task's obsolete files. Versions go first, so that none is left without its program.
func (wl *Runner) prune(ctx context.Context, c *replica.Replica, name string) error {
	s, err := readShelf(c, name)
	if err != nil {
		return err
	}
	row, _ := wl.Catalog.Current().Task(name)
	versions, programs := rollout.Obsolete(row.Rollout, s.versions, s.programs, wl.now())
	var paths []string
	for _, id := range versions {
		paths = append(paths, tasks.VersionPath(name, id))
	}
	for _, id := range programs {
		paths = append(paths, tasks.ProgramPath(name, id))
	}
	for _, path := range paths {
		if !c.Log.IsLeader() {
			return errNotPrimary
		}
		if _, err := c.Operate(ctx, file.Remove(path, file.Condition{})); err != nil {
			return err
		}
	}
	return nil
}
