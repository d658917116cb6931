package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
)

// Whoever applies an earlier file to undo a drop expects the data back, but gets an empty namesake.
// The data is gone a day later, so a plan must say that while a restore is still possible.

// dropAdvisor words what a change means for the kept drops, and how to get them back.
type dropAdvisor struct {
	drops
	view     *View
	switched map[uint32]*program.Compiled // the present schema by language, built on demand; nil if it doesn't compile
}

func (v *View) newDropAdvisor() (*dropAdvisor, error) {
	ds, err := loadDrops(v.reader)
	return &dropAdvisor{drops: ds, view: v, switched: map[uint32]*program.Compiled{}}, err
}

// planKeptDrops names the drops that get a namesake, and those that can't be restored any more.
func (v *View) planKeptDrops(to *Rehearsal, stop <-chan struct{}) error {
	a, err := v.newDropAdvisor()
	if err != nil {
		return err
	}
	for _, d := range a.list {
		if stopped(stop) {
			return ErrStopped
		}
		some, err := hasRows(v.reader, d.Table.ID)
		if err != nil {
			return err
		}
		if !some {
			continue
		}
		if place, effect := a.effect(d, to.Next); effect != "" {
			to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnCallers, Name: place, Detail: place + ": " + effect})
		}
	}
	return nil
}

// hintAtDrops adds the restore to the problems of a new column that is kept as a drop. Their own advice,
// such as a default, would leave its values behind.
func (v *View) hintAtDrops(problems []schema.Problem) error {
	a, err := v.newDropAdvisor()
	if err != nil {
		return err
	}
	for i := range problems {
		for _, d := range slices.Backward(a.list) {
			if d.place(v.compiled) != problems[i].Pointer || d.Column == "" {
				continue
			}
			if d.nameIsTaken(v.compiled) || v.compiled.TableByID(d.Table.ID) == nil || d.WasComputed() {
				continue
			}
			problems[i].Detail += "; to get the dropped column back with its values, " + a.restoreFirst(d, false)
			break
		}
	}
	return nil
}

// effect says what next means for a drop, and where. It is empty if nothing changes.
func (a *dropAdvisor) effect(d *drop, next *program.Compiled) (place, effect string) {
	present := a.view.compiled
	n := a.namesake(d, next)
	if n.place == "" {
		if !present.Suits(&d.Dropped) || next.Suits(&d.Dropped) {
			return "", ""
		}
		const stranded = "its drop at revision %d can't be undone with the new functions, time zones or language; if you need the data, %s"
		return d.place(present), fmt.Sprintf(stranded, d.revision, a.restoreFirst(d, false))
	}
	if d.WasComputed() { // it is never restored, so it doesn't need its name
		if !n.isNew || n.computed {
			return "", ""
		}
		const uncomputed = "it is new, and lacks the computed values that were dropped at revision %d; to get those back, declare it as computed again"
		return n.place, fmt.Sprintf(uncomputed, d.revision)
	}
	effect = "it takes the name of the drop at revision %d, and lacks its data; to get that back, %s"
	if n.isNew {
		effect = "it is new, and lacks the data that was dropped at revision %d; to get that back, %s"
	}
	return n.place, fmt.Sprintf(effect, d.revision, a.remedy(d, n, next))
}

// remedy says how to restore a drop that gets a namesake in next.
func (a *dropAdvisor) remedy(d *drop, n namesake, next *program.Compiled) string {
	// A restored drop becomes the namesake if that is new. Any other namesake needs the name for itself.
	before := a.restoreFirst(d, !n.isNew)
	after := prose.Sprintf("run %q after this change", a.restoreCommand(d, next, true))
	switch {
	case !next.Suits(&d.Dropped):
		return before
	case n.isNew && a.view.compiled.Suits(&d.Dropped):
		return before + ", or " + after
	}
	return after
}

// restoreFirst says how to restore a drop before the change, with the steps that the present schema needs for that.
func (a *dropAdvisor) restoreFirst(d *drop, otherName bool) string {
	present := a.view.compiled
	run := prose.Sprintf("run %q before this change", a.restoreCommand(d, present, otherName || d.nameIsTaken(present)))
	if d.Column != "" && present.TableByID(d.Table.ID) == nil {
		run = "restore its table and " + run
	}
	if present.Suits(&d.Dropped) {
		return run
	}
	for _, language := range []uint32{lang.UpkeepVersion, lang.TenantsVersion} { // they differ in fold
		if other := a.presentIn(language); other != nil && other.Suits(&d.Dropped) {
			const switchFirst = `first apply the present schema with "lockstep schema apply GROUP FILE --language %d", then %s, and then return to language %d`
			return fmt.Sprintf(switchFirst, language, run, present.Language)
		}
	}
	return "first apply a schema with the functions, time zones and language that it had, then " + run
}

// presentIn returns the present schema in a language, or nil if the group can't switch to that.
func (a *dropAdvisor) presentIn(language uint32) *program.Compiled {
	if c, known := a.switched[language]; known {
		return c
	}
	a.switched[language] = nil
	v := a.view
	env, err := v.compiled.Env().At(language)
	if err != nil {
		return nil
	}
	tx := lang.Tx{Revision: int64(v.pos.Revision) + 1, Now: v.now()}
	if c, _, problems := buildSwitch(v.compiled, env, &tx, v.pos.Format); problems == nil {
		a.switched[language] = c
	}
	return a.switched[language]
}

// nameIsTaken reports whether a schema uses the drop's name, even as an old one.
func (d *drop) nameIsTaken(c *program.Compiled) bool {
	if d.Column == "" {
		return c.Table(d.Table.Name) != nil
	}
	t := c.TableByID(d.Table.ID)
	if t == nil {
		return false
	}
	_, taken := t.Column(d.Column)
	return taken
}

// place returns where the present document would declare the drop.
func (d *drop) place(present *program.Compiled) string {
	table := d.Table.Name
	if t := present.TableByID(d.Table.ID); t != nil {
		table = t.Name
	}
	if d.Column == "" {
		return "tables." + table
	}
	return "tables." + table + ".columns." + d.Column
}

// namesake is a table or column to which a change gives the name of a drop.
type namesake struct {
	place    string // empty if there is none
	isNew    bool   // otherwise it is renamed, or restored under this name
	computed bool
}

func (a *dropAdvisor) namesake(d *drop, next *program.Compiled) namesake {
	present := a.view.compiled
	if !d.nameIsTaken(next) {
		return namesake{}
	}
	var n namesake
	var holds func(other *drop) bool // whether the namesake is that drop, restored
	if d.Column == "" {
		t := next.Table(d.Table.Name)
		n = namesake{place: "tables." + t.Name, isNew: t.ID >= present.Layout.NextTable}
		holds = func(other *drop) bool { return other.Table.ID == t.ID }
	} else {
		was, t := present.TableByID(d.Table.ID), next.TableByID(d.Table.ID)
		if was == nil {
			return namesake{} // the table is restored with the columns that it had
		}
		at, _ := t.Column(d.Column)
		col := &t.Columns[at]
		_, continues := was.Predecessor(col) // a converted column has a new number too
		n = namesake{place: "tables." + t.Name + ".columns." + col.Name, computed: col.Computed != nil}
		n.isNew = !continues && col.ID >= present.NextColumn(t.ID)
		holds = func(other *drop) bool { return other.Table.ID == t.ID && other.Table.Columns[0].ID == col.ID }
	}
	// Whoever restores one of the drops with this name has chosen among them.
	chosen := slices.ContainsFunc(a.list, func(other *drop) bool {
		return other.Column == d.Column && holds(other) && a.name(other, present) == a.name(d, present)
	})
	if chosen || !n.isNew && d.nameIsTaken(present) {
		return namesake{}
	}
	return n
}

// restoreCommand returns the command that restores a drop while the group has the schema c.
func (ds *drops) restoreCommand(d *drop, c *program.Compiled, otherName bool) string {
	name := ds.name(d, c)
	command := "lockstep schema restore GROUP " + name
	if slices.ContainsFunc(ds.list, func(other *drop) bool { return other != d && ds.name(other, c) == name }) {
		command += fmt.Sprintf(" --revision %d", d.revision)
	}
	if otherName {
		command += " --as NAME"
	}
	return command
}

func hasRows(r keyspace.Reader, table uint32) (bool, error) {
	start := keyspace.Prefix(keyspace.Rows, table)
	it := r.NewIter(start, keyspace.PrefixEnd(start))
	some := it.First()
	return some, keyspace.Close(it, it.Err())
}
