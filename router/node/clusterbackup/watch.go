package clusterbackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/router/backups"
	"lockstep/router/node/catalog"
)

const (
	// lookEvery is the number of ticks between two looks at the place.
	lookEvery = 20
	// filesPerLook limits the cost of listings: a bucket bills a request for each thousand names. A larger
	// folder is listed less often, and in between a look tries one old file.
	filesPerLook = 5000
)

// chore is work in the background, of which one runs at a time. Writer.mu guards it.
type chore struct {
	running bool
	began   time.Time
	err     error // of the last run
}

// begin runs a chore, unless it began less than a pause ago or still runs. w.mu is held.
func (w *Writer) begin(c *chore, pause time.Duration, work func(context.Context) error) {
	now := w.clock()
	if c.running || now.Sub(c.began).Abs() < pause {
		return
	}
	c.running, c.began = true, now
	w.work.Go(func() {
		err := work(w.ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		c.running, c.err = false, err
	})
}

// Watch begins the checks of the place that are due, and returns the error of the last look. Call it about
// once a second between the calls of Save.
func (w *Writer) Watch() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.leaves != "" || w.overtaken && !w.continuous { // the successor checks the other writer's files
		return ErrReopen
	}
	pause := w.cfg.ticks(lookEvery)
	if w.looking.err != nil {
		pause /= 4
	}
	w.begin(&w.looking, pause, w.look)
	if w.unanswered && !w.continuous {
		w.begin(&w.proving, w.cfg.ticks(2), w.proveAgain)
	}
	if w.cfg.Check > 0 && !w.reached.IsZero() && w.clock().Sub(w.checked).Abs() >= w.cfg.Check {
		w.begin(&w.checking, w.checkPause, w.check)
	}
	return w.looking.err
}

// look notices lost files and the points of other writers, and begins to tidy.
func (w *Writer) look(ctx context.Context) error {
	if w.skippedLooks < w.folderFiles/filesPerLook && w.hasCatalogState(ctx) {
		w.skippedLooks++
		return w.lookAtPoints(ctx)
	}
	set, err := w.lookAtAll(ctx)
	if err != nil {
		return err
	}
	w.skippedLooks, w.folderFiles = 0, len(set.sizes)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begin(&w.advising, 0, func(ctx context.Context) error {
		if advice := w.store.Advice(ctx); advice != "" {
			return errors.New(advice)
		}
		return nil
	})
	if w.cfg.DeletedAt != nil { // the command takes no rounds meanwhile
		w.begin(&w.expiring, 0, func(ctx context.Context) error { return w.expireDeleted(ctx, set) })
	}
	pause := tidyEvery
	if w.untidy {
		pause = 0
	} else if w.tidying.err != nil {
		pause = w.cfg.ticks(3 * lookEvery)
	}
	w.begin(&w.tidying, pause, func(ctx context.Context) error { return w.tidy(ctx, set) })
	return nil
}

// catalogState returns the name of a file that every point needs, or "".
func (w *Writer) catalogState() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.catalogBase()
}

// catalogBase is catalogState while w.mu is held.
func (w *Writer) catalogBase() string {
	if c := w.chains[catalog.SystemGroup]; c != nil {
		if base, ok := c.base(); ok {
			return base.file.Name
		}
	}
	return ""
}

func (w *Writer) hasCatalogState(ctx context.Context) bool {
	name := w.catalogState()
	if name == "" {
		return false
	}
	_, err := (&Set{store: w.store}).readFile(ctx, name, 1)
	return err == nil
}

// lookAtAll lists the folder, and compares that with the files that must be there.
func (w *Writer) lookAtAll(ctx context.Context) (*Set, error) {
	w.mu.Lock()
	expected := w.kept()
	w.mu.Unlock()
	set := &Set{store: w.store}
	if err := set.listFiles(ctx); err != nil {
		return nil, err
	}
	set.points = pointFiles(slices.Collect(maps.Keys(set.sizes)))
	maps.DeleteFunc(expected, func(name string, f StoredFile) bool { return set.sizes[name] == f.Bytes })
	err := w.judge(ctx, set)
	w.lose(expected, wasLost)
	return set, err
}

func (w *Writer) lookAtPoints(ctx context.Context) error {
	set := &Set{store: w.store}
	if err := set.listPoints(ctx); err != nil {
		return err
	}
	return w.judge(ctx, set)
}

// judge looks at the newest point that another writer has added. That may be another node or the command,
// which only repeat work. But it may also be a clone, and then this writer leaves the folder.
func (w *Writer) judge(ctx context.Context, set *Set) error {
	if len(set.points) == 0 {
		return nil
	}
	w.mu.Lock()
	foreign := slices.DeleteFunc(slices.Clone(set.points), func(f pointFile) bool { return f.number <= w.judged || w.ownPoints[f.number] })
	w.mu.Unlock()
	var j judgement
	for _, f := range slices.Backward(foreign) {
		p, _, err := set.readPoint(ctx, f)
		if backups.IsMissing(err) || errors.Is(err, errDamagedPoint) {
			continue
		} else if err != nil {
			return err
		}
		if j, err = w.provePoint(ctx, p); err != nil {
			return err
		}
		break
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if j.refutal != "" {
		w.leave(j.refutal)
	}
	newest := set.points[len(set.points)-1].number
	if newest > w.number { // the other's clock may have been ahead
		w.number, w.overtaken = newest, true
	}
	w.judged = max(w.judged, newest)
	maps.DeleteFunc(w.ownPoints, func(number uint64, _ bool) bool { return number <= w.judged })
	return nil
}

// leave ends the writer's work in its folder. w.mu is held.
func (w *Writer) leave(why string) {
	w.leaves, w.reached = leaving(w.folder, why), time.Time{}
}

// lose begins anew whatever needs some files. It reports whether anything still did.
func (w *Writer) lose(files inventory, how string) bool {
	if len(files) == 0 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := w.kept()
	maps.DeleteFunc(files, func(name string, f StoredFile) bool { return kept[name] != f }) // it was replaced meanwhile
	if len(files) == 0 {
		return false
	}
	isLost := func(l link) bool { return files.has(l.file.Name) }
	for _, c := range w.chains {
		own := slices.ContainsFunc(c.links, isLost)
		if own {
			c.broken, c.links = true, nil
		}
		if own && c.cut > 0 || slices.ContainsFunc(c.former, isLost) {
			c.inPoint, c.former, c.absent = nil, nil, time.Time{}
		}
	}
	maps.DeleteFunc(w.inPlace, func(name string, _ StoredFile) bool { return files.has(name) })
	w.list, w.reached = list{}, time.Time{} // the list names them too
	w.losses++
	note := files.sorted()[0].Name + " " + how
	if len(files) > 1 {
		note += fmt.Sprintf(" (%d files in all)", len(files))
	}
	w.noteAnew(note)
	return true
}
