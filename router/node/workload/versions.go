package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/rollout"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
)

// maxTaskFiles limits the versions, and the programs, that are read for a task. Only files that
// were stored by hand can reach it.
const maxTaskFiles = 1000

// shelf has the stored versions and programs of a task.
type shelf struct {
	revision           uint64         // of the group
	versions, programs []rollout.File // newest first
	definitions        map[string]*tasks.Definition
	bytes              map[string]int64 // by program
}

// readShelf reads a task's files. A file is a version only if it has the name and the content of one.
func readShelf(c *replica.Replica, task string) (shelf, error) {
	s := shelf{definitions: map[string]*tasks.Definition{}, bytes: map[string]int64{}}
	v, err := c.State.View()
	if err != nil {
		return s, err
	}
	defer v.Close()
	s.revision = v.Position().Revision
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
		wl.addStatuses(&out)
		return out, err
	}
	wl.catchUp(ctx, c) // without a majority, this copy still knows what can be started
	s, err := readShelf(c, name)
	for _, f := range s.versions {
		v := api.TaskVersion{ID: f.ID, Stored: f.Stored, Bytes: s.bytes[f.Program], Status: api.VersionStored, Definition: s.definitions[f.ID]}
		v.Definition.Group = group // a stored version has none
		out.Versions = append(out.Versions, v)
	}
	wl.addStatuses(&out)
	return out, err
}

// addStatuses is like addDefinition for a list of versions.
func (wl *Runner) addStatuses(list *api.TaskVersions) {
	if row, ok := wl.Catalog.Current().TaskOf(list.Group, list.Task); ok && row.Rollout != nil {
		for i := range list.Versions {
			list.Versions[i].Status = row.Rollout.StatusOf(list.Versions[i].ID)
		}
	}
}

// storeVersion has the group's primary store a canonical definition as the task's newest version. It
// returns a revision of the group that has the version and its program.
func (wl *Runner) storeVersion(ctx context.Context, group, name, doc string) (revision uint64, err error) {
	if revision, err = wl.storeVersionHere(ctx, group, name, doc); errors.Is(err, errNotPrimary) {
		err = wl.Remote.AskGroup(ctx, group, remote.Question{Op: "store_version", Group: group, Task: name, Document: doc}, &revision)
	}
	return revision, err
}

// errNotPrimary makes the asker try the next node.
var errNotPrimary = &api.Problem{Code: "starting", Detail: "this node is not the group's primary"}

func (wl *Runner) storeVersionHere(ctx context.Context, group, name, doc string) (revision uint64, err error) {
	c := wl.led(group)
	if c == nil || !wl.catchUp(ctx, c) {
		return 0, errNotPrimary
	}
	d, err := tasks.Stored([]byte(doc))
	if err != nil {
		return 0, err
	}
	content, err := d.VersionDocument()
	if err != nil {
		return 0, err
	}
	// An older version is written again, which stops all removals that were decided before.
	s, err := shelfWith(c, name, d.Program.SHA256)
	if id := tasks.VersionID(content); err == nil && (len(s.versions) == 0 || s.versions[0].ID != id) {
		write := file.Write{Path: tasks.VersionPath(name, id), Key: "version", Type: "application/json", Data: content, Step: file.Step{Begin: true, Finish: true}}
		if _, err := c.Operate(ctx, write.Operation()); err != nil {
			return 0, notStored(group, err)
		}
		s, err = shelfWith(c, name, d.Program.SHA256) // one of them may have come first
	}
	return s.revision, err
}

// shelfWith is readShelf for a deployment. Its refusal makes the clients upload the program.
func shelfWith(c *replica.Replica, task, sha256 string) (shelf, error) {
	s, err := readShelf(c, task)
	if _, ok := s.bytes[sha256]; err == nil && !ok {
		err = &api.Problem{Code: file.CodeUnknown, Group: c.Group, Detail: fmt.Sprintf(
			"the group %s lacks the program: upload it as the file %s first, as lockstep task deploy does", c.Group, tasks.ProgramPath(task, sha256))}
	}
	return s, err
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

// prune removes a task's obsolete files. The caller has stored a version by a revision of the group,
// and has then changed the task in the catalog.
//
// That order protects other deployments, however slow any node is. One that stored its version before
// the revision is in the catalog by now, or finds the task changed and stores it again. If one stores
// anything later, the log refuses the remaining removals.
func (wl *Runner) prune(ctx context.Context, group, name string, revision uint64) {
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	err := wl.pruneHere(ctx, group, name, revision)
	if errors.Is(err, errNotPrimary) {
		err = wl.Remote.AskGroup(ctx, group, remote.Question{Op: "prune", Group: group, Task: name, After: &revision}, new(any))
	}
	if err != nil {
		wl.Self.Log.Warn("old versions of a task stay until its next deployment", "group", group, "task", name, "reason", err)
	}
}

// pruneHere removes versions first, so that none is left without its program.
func (wl *Runner) pruneHere(ctx context.Context, group, name string, revision uint64) error {
	c := wl.led(group)
	if c == nil {
		return errNotPrimary
	}
	s, err := readShelf(c, name)
	if err != nil {
		return err
	} else if s.revision < revision {
		return errNotPrimary
	}
	if err := wl.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	row, _ := wl.Catalog.Current().TaskOf(group, name)
	if row.Rollout == nil {
		return nil // a deleted task keeps its versions
	}
	versions, programs := rollout.Obsolete(row.Rollout, s.versions, s.programs, wl.now())
	var paths []string
	for _, id := range versions {
		paths = append(paths, tasks.VersionPath(name, id))
	}
	for _, id := range programs {
		paths = append(paths, tasks.ProgramPath(name, id))
	}
	for _, path := range paths {
		_, err := c.Operate(ctx, file.Prune(path, tasks.Folder+name+"/", revision))
		switch abort, ok := errors.AsType[*program.Abort](err); {
		case ok && abort.Code == file.CodeChanged:
			return nil // the later deployment prunes
		case err != nil && !(ok && abort.Code == file.CodeUnknown):
			return err
		}
	}
	return nil
}
