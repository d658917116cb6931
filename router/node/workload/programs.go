package workload

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"lockstep/engine/file"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
)

// lateAfter is how long a holder may wait for its program before a node that has it is better. Most
// programs are ready sooner, and their tasks shouldn't move for that.
const lateAfter = 3 * time.Second

// startPrograms opens the node's folder of programs. It does so even without tasks.deployed, which
// removes the programs of an earlier start.
func (w *deploymentWork) startPrograms() {
	dir := filepath.Join(w.wl.Self.Config.Data, datadir.DeployedDir)
	if absolute, err := filepath.Abs(dir); err == nil { // the runner names folders that way
		dir = absolute
	}
	allow := w.wl.Self.Config.TaskAllowList()
	w.store = programs.New(programs.Config{
		Dir: dir, Open: w.openProgram, Room: w.wl.Self.Meter.Spares, Log: w.wl.Self.Log,
		Listed: func(word string) bool {
			_, err := allow.Program(word)
			return err == nil
		},
		Changed: func() {
			w.wl.runner.Wake()
			w.wl.Wake()
		},
	})
}

// programOf is tasks.Config.Program.
func (w *deploymentWork) programOf(h *tasks.Held) (folder string, err error) {
	switch s := w.store.Get(tasks.SlotOf(h.Task), h.Definition, true); {
	case s.Folder != "":
		return s.Folder, nil
	case s.Unable:
		return "", errors.New(s.Why)
	default:
		return "", pendingProgram(s.Why)
	}
}

// pendingProgram is tasks.ErrPending with a better text.
type pendingProgram string

func (p pendingProgram) Error() string { return string(p) }
func (pendingProgram) Unwrap() error   { return tasks.ErrPending }

// keepPrograms fetches every version that this node might be asked to run, so that a failover waits
// for no download. It removes the others.
func (w *deploymentWork) keepPrograms() {
	began, cat := time.Now(), w.wl.Catalog.Current()
	var report programs.Report
	for _, t := range cat.Tasks {
		for _, v := range t.Versions() {
			if v.Definition.NeedsReport() && w.hasData(cat, t.Group) {
				is, why := w.readiness(t.Name, v.Definition)
				report.Add(v.Version, is, why)
			}
		}
	}
	w.report.Store(&report)
	w.store.Sweep(began, w.wl.runner.Folders())
}

// hasData asks the catalog, because a replica is sometimes closed for a while.
func (w *deploymentWork) hasData(cat *catalog.Catalog, group string) bool {
	return slices.ContainsFunc(cat.DataReplicas(group), func(p catalog.Replica) bool { return p.Node == w.wl.Self.ID })
}

func (w *deploymentWork) readiness(task string, d *tasks.Definition) (is programs.Readiness, why string) {
	if err := w.wl.runner.Refuse(d); err != nil {
		return programs.Unable, err.Error()
	}
	if d.Program == nil {
		return programs.Ready, ""
	}
	switch s := w.store.Get(task, d, false); {
	case s.Folder != "":
		return programs.Ready, ""
	case s.Unable:
		return programs.Unable, s.Why
	case time.Since(s.Since) > lateAfter:
		return programs.Late, s.Why
	default:
		return programs.Fetching, s.Why
	}
}

// Programs returns what this node reports about the versions of tasks.
func (wl *Runner) Programs() programs.Report {
	if r := wl.deployments.report.Load(); r != nil {
		return *r
	}
	return nil
}

// openProgram returns a file of the local replica. The store verifies it, so the replica may be stale.
func (w *deploymentWork) openProgram(group, path string) (io.Reader, int64, error) {
	r := &fileReader{replica: w.wl.Replicas.Get(group)}
	if r.replica == nil {
		return nil, 0, errors.New("this node's copy of the group is not open yet")
	}
	find := func(files *file.Reader) { r.file = files.File(path) }
	err := r.read(find)
	if err == nil && r.file == nil { // only a current copy can tell that it is gone
		if !w.wl.catchUp(w.wl.Self.Ctx, r.replica) {
			return nil, 0, errors.New("this node's copy of the group is catching up, and doesn't have the program yet")
		}
		err = r.read(find)
	}
	switch {
	case err != nil:
		return nil, 0, err
	case r.file == nil:
		return nil, 0, errors.New("the program was removed from the group: deploy it again")
	}
	return r, r.file.Size, nil
}

// fileReader reads a file. It takes a view for each piece, so that a large file keeps no replica from
// closing.
type fileReader struct {
	replica *replica.Replica
	file    *file.File
	at      int64 // the offset after data
	data    []byte
}

func (r *fileReader) read(use func(*file.Reader)) error {
	v, err := r.replica.State.View()
	if err != nil {
		return err
	}
	defer v.Close()
	files := v.Files()
	use(files)
	return files.Err()
}

func (r *fileReader) Read(b []byte) (int, error) {
	if len(r.data) == 0 && r.at >= r.file.Size {
		return 0, io.EOF
	}
	if len(r.data) == 0 {
		var record []byte
		if err := r.read(func(files *file.Reader) { record = files.Piece(r.file.Number, r.at) }); err != nil {
			return 0, err
		}
		if record == nil {
			return 0, errors.New("the program was removed while this node read it")
		}
		piece, err := file.OpenPiece(record)
		if err != nil {
			return 0, fmt.Errorf("%w in this node's copy: run lockstep verify %s", err, r.replica.Group)
		}
		r.data, r.at = piece.Data, r.at+int64(len(piece.Data))
	}
	n := copy(b, r.data)
	r.data = r.data[n:]
	return n, nil
}
