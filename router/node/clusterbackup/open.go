package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/router/node/catalog"
)

// Open continues the cluster's backup in a place, or begins it. Close the Writer.
func Open(ctx context.Context, cfg Config) (*Writer, error) { return open(ctx, cfg, "") }

// Reopen closes a Writer that has returned ErrReopen or ErrRecovered, and opens its successor. It can be repeated.
func (w *Writer) Reopen(ctx context.Context) (*Writer, error) {
	w.Close()
	return open(ctx, w.cfg, w.leaves)
}

// open begins a new folder if anew gives a reason for that.
func open(ctx context.Context, cfg Config, anew string) (*Writer, error) {
	ends, err := cfg.Source.Ends(ctx)
	if err != nil {
		return nil, err
	}
	m := folderForm.FindStringSubmatch(ends.Backup)
	if m == nil {
		return nil, fmt.Errorf("the cluster names its backup %q, which this program doesn't know: use the nodes' version", ends.Backup)
	}
	if err := CheckEncryption(ctx, cfg.Place); err != nil {
		return nil, err
	}
	cfg.Whole = cmp.Or(cfg.Whole, defaultWhole)
	cfg.Interval = cmp.Or(cfg.Interval, time.Second)
	w := &Writer{
		cfg: cfg, patience: savePatience, firstFolder: ends.Backup, cluster: m[1], states: make(chan struct{}, maxStates),
		chains: map[string]*chain{}, mergers: map[string]*merger{}, ownPoints: map[uint64]bool{},
		repacking: make(chan struct{}, 1), urged: make(chan struct{}, 1),
	}
	w.setTime(ends.Time)
	w.looking.began = ends.Time
	w.ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	if err := w.enter(ctx, anew); err != nil {
		w.cancel()
		return nil, err
	}
	return w, nil
}

// enter chooses the writer's folder, and takes over what it can from there.
func (w *Writer) enter(ctx context.Context, anew string) error {
	folders, err := foldersIn(ctx, w.cfg.Place, FolderName(w.cluster, 0))
	if err != nil {
		return err
	}
	var chosen choice
	if anew == "" {
		chosen, err = w.choose(ctx, folders)
	} else {
		chosen.note = anew
	}
	if err != nil {
		return err
	}
	w.folder = cmp.Or(chosen.folder.Name, w.unusedName(folders))
	w.store = w.cfg.Place.Within(w.folder)
	if n := chosen.folder.Points; n > 0 {
		w.number = max(chosen.folder.points[n-1].number, chosen.number)
		w.judged = w.number
	}
	if chosen.point != nil {
		if err := w.adopt(ctx, chosen); err != nil {
			return err
		}
	}
	if chosen.note != "" {
		w.noteAnew(chosen.note)
	}
	w.tidying.err = w.store.Sweep(ctx, w.now)
	return nil
}

func (w *Writer) unusedName(folders []Folder) string {
	name := w.firstFolder
	for at := w.now; slices.ContainsFunc(folders, func(f Folder) bool { return f.Name == name }); at = at.Add(time.Millisecond) {
		name = laterFolderName(w.cluster, at)
	}
	return name
}

// choice is where a writer goes on. Without a folder it needs a new one, and without a point new states.
type choice struct {
	folder Folder
	point  *Point
	file   StoredFile // of the point
	number uint64     // of that file
	judgement

	note      string
	otherKeys bool // it has our history, but for other recipients
}

// choose applies the rule for continuing a backup to the cluster's folders, which are sorted newest first.
func (w *Writer) choose(ctx context.Context, folders []Folder) (choice, error) {
	var best, none choice
	for i, f := range folders {
		if f.Points == 0 {
			continue
		}
		c, err := w.consider(ctx, f)
		if err != nil {
			return none, err
		}
		none.note = cmp.Or(none.note, c.note)
		if c.otherKeys && best.point == nil { // the older ones were left for it
			break
		}
		// An older folder is ours if the newer one is a clone's. That takes a proof, because we may also have left it.
		switch {
		case c.note != "":
		case best.point == nil && (i == 0 || c.proofs[catalog.SystemGroup] == proven):
			best = c
		case best.point != nil && c.provesMore(best.judgement):
			best = c
		}
		if best.point != nil && !best.lacksAProof() { // no older folder can be better, and one may be unreadable
			break
		}
	}
	if best.point != nil {
		return best, nil
	}
	var err error
	none.folder, err = w.interrupted(ctx, folders)
	return none, err
}

// consider returns a choice with a note if a folder can't be continued.
func (w *Writer) consider(ctx context.Context, f Folder) (choice, error) {
	p, file, err := (&Set{store: f.store, points: f.points}).pointUpTo(ctx, time.Time{})
	if errors.Is(err, errDamagedPoint) || isGone(err) {
		return choice{note: leaving(f.Name, "its newest point can't be read")}, nil
	} else if err != nil {
		return choice{}, err
	}
	j, err := w.provePoint(ctx, p)
	switch {
	case j.refutal != "":
		return choice{note: leaving(f.Name, j.refutal)}, err
	case p.Recipients != "" && p.Recipients != recipientsOf(w.cfg.Place):
		return choice{note: leaving(f.Name, "it was written for other recipients"), otherKeys: true}, err
	}
	return choice{folder: f, point: p, file: file, number: pointFiles([]string{file.Name})[0].number, judgement: j}, err
}

// interrupted returns a folder whose first point was never written, if there is one. Otherwise each
// failed attempt would leave its own.
func (w *Writer) interrupted(ctx context.Context, folders []Folder) (Folder, error) {
	for _, f := range folders {
		if f.Points > 0 || f.Name != w.firstFolder && !BeganAnew(f.Name) {
			continue
		}
		files, err := f.store.List(ctx, "")
		if err != nil {
			return Folder{}, err
		}
		// With older files it has rather lost its points, and nothing tells their history.
		if len(files) == 0 || w.now.Sub(files[len(files)-1].Time) < min(stateWait, w.cfg.Whole) {
			return f, nil
		}
	}
	return Folder{}, nil
}

func leaving(folder, why string) string {
	return fmt.Sprintf("%s is not continued, because %s; it stays until you remove it", folder, why)
}

// adopt continues those chains of a point whose own files are all there. The rounds prove their history.
func (w *Writer) adopt(ctx context.Context, from choice) error {
	p := from.point
	set, err := from.folder.Open(ctx)
	if err != nil {
		return err
	}
	files, err := set.inventoryOf(ctx, p)
	if err != nil {
		return err
	}
	intact := func(name string) bool {
		return files.has(name) && files[name].Bytes == set.sizes[name] && set.sizes[damageMark(name)] == 0
	}
	if err := set.readPacks(ctx, intact); err != nil {
		return err
	}
	w.last, w.listed, w.checked, w.note = p, p.Time, p.Checked, p.Note
	w.unanswered = !from.complete
	var lost []string
	for _, g := range p.Groups {
		c := w.newChain(g.Name, g.Shard, g.FirstShard)
		if !c.adopt(set, g, files, intact) {
			c.absent = time.Time{}
			lost = append(lost, g.Name)
		}
	}
	w.inPlace = w.needed()
	w.inPlace.add(from.file)
	switch {
	case p.Recipients == "":
		w.noteAnew("an earlier version wrote the last point, without checksums")
	case len(lost) > 0:
		w.noteAnew("files of " + Describe(lost[0]) + " were lost or damaged")
	case len(p.Missing) == 0:
		w.reached, w.full = p.Reached(), w.oldestState()
		if p.List.Name != "" {
			w.inPlace.add(p.List)
		}
	}
	return nil
}

// adopt gives a new chain the files of a share, and reports whether they lead to its end.
func (c *chain) adopt(set *Set, g Group, files inventory, intact func(string) bool) bool {
	own := set.filesOf(log{g.Name, g.Shard}, intact)
	base, ok := stateUpTo(own, g.Index)
	logs, end := logsAfter(own, base, g.Saved.Index)
	if !ok || end.to < g.Saved.Index {
		return false
	}
	for _, f := range append(logs, base) {
		c.links = append(c.links, link{file: new(files[f.storedIn()]), state: !f.Log, to: f.to, time: f.Time})
	}
	c.based, c.first, c.stateIndex, c.stateTime = true, g.First, base.to, base.Time
	c.cut, c.scanned, c.saved, c.inPoint = g.Index, g.Index, g.Saved, &g
	c.signed = set.hasSign(g.Name)
	return true
}
