package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// Whoever applies an earlier file to undo a drop expects the data back, but gets an empty namesake.
// The data is gone a day later, so a plan must say that while a restore is still possible.

// planKeptDrops names the drops that get a namesake, and those that can't be restored any more.
func (v *View) planKeptDrops(to *Rehearsal, stop <-chan struct{}) error {
	ds, err := loadDrops(v.reader)
	if err != nil {
		return err
	}
	for _, d := range ds.list {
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
		place, effect := d.namesake(v.compiled, to.Next), ""
		suitsNow, suitsNext := v.compiled.Suits(&d.Dropped), to.Next.Suits(&d.Dropped)
		switch {
		case place != "" && suitsNow:
			effect = "it is new, and lacks the data that was dropped at revision %d; to get that back, run %q before this change, or with --as NAME after it"
		case place != "" && suitsNext:
			effect = "it is new, and lacks the data that was dropped at revision %d; to get that back, run %q with --as NAME after this change"
		case suitsNow && !suitsNext:
			place = d.place(v.compiled)
			effect = "its drop at revision %d can't be undone with the new functions, time zones or language; if you need the data, run %q before this change"
		default:
			continue
		}
		detail := place + ": " + fmt.Sprintf(effect, d.revision, ds.restoreCommand(d, v.compiled))
		to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnCallers, Name: place, Detail: detail})
	}
	return nil
}

// hintAtDrops adds the restore to the problems of a new column that is kept as a drop. Their own advice,
// such as a default, would leave its values behind.
func (v *View) hintAtDrops(problems []schema.Problem) error {
	ds, err := loadDrops(v.reader)
	if err != nil {
		return err
	}
	for i := range problems {
		for _, d := range slices.Backward(ds.list) {
			if d.place(v.compiled) == problems[i].Pointer && d.isMissingColumn(v.compiled) && v.compiled.Suits(&d.Dropped) {
				problems[i].Detail += fmt.Sprintf("; to get the dropped column back with its values, first run %q", ds.restoreCommand(d, v.compiled))
				break
			}
		}
	}
	return nil
}

// isMissingColumn reports whether the drop is a column of a present table that has none of that name.
func (d *drop) isMissingColumn(present *program.Compiled) bool {
	t := present.TableByID(d.Table.ID)
	if t == nil {
		return false
	}
	_, taken := t.Column(d.Column)
	return !taken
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

// namesake returns the place of the table or column that next creates under the drop's name, or "".
// Renamed and restored ones have earlier numbers.
func (d *drop) namesake(present, next *program.Compiled) string {
	if d.Column == "" {
		if t := next.Table(d.Table.Name); t != nil && t.ID >= present.Layout.NextTable {
			return "tables." + t.Name
		}
		return ""
	}
	t := next.TableByID(d.Table.ID)
	if t == nil || !d.isMissingColumn(present) {
		return ""
	}
	at, ok := t.Column(d.Column)
	if !ok {
		return ""
	}
	col := &t.Columns[at]
	if col.ID < present.NextColumn(t.ID) || col.Computed != nil {
		return ""
	}
	return "tables." + t.Name + ".columns." + col.Name
}

func (ds *drops) restoreCommand(d *drop, present *program.Compiled) string {
	name := ds.name(d, present)
	command := "lockstep schema restore GROUP " + name
	if slices.ContainsFunc(ds.list, func(other *drop) bool { return other != d && ds.name(other, present) == name }) {
		command += fmt.Sprintf(" --revision %d", d.revision)
	}
	return command
}

func hasRows(r keyspace.Reader, table uint32) (bool, error) {
	start := keyspace.Prefix(keyspace.Rows, table)
	it := r.NewIter(start, keyspace.PrefixEnd(start))
	some := it.First()
	return some, keyspace.Close(it, it.Err())
}
