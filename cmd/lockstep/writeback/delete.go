package writeback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/parents"
	"lockstep/engine/program"
	"lockstep/router/client"
)

// codeHasChildren aborts a deletion if a row has begun to refer to the deleted one since they were counted.
const codeHasChildren = "has_children"

// codeUnselected aborts the deletion of a row for which Where is no longer true.
const codeUnselected = "unselected"

// knot is one extra row, or some that refer to each other and so must go together.
type knot []*extra

// deleteExtras deletes those extra rows that no other row refers to, children first. So the target never
// cascades. The others wait for the next call, because restored rows may have let go of them by then.
func (j *job) deleteExtras(ctx context.Context) (progressed bool, err error) {
	knots, before := childrenFirst(j.extras), len(j.extras)
	j.extras = nil
	for done := 0; len(knots) > 0; {
		n := batchSize(knots)
		of := knots[0][0].of
		if err := j.deleteKnots(ctx, knots[:n]); err != nil {
			return false, fmt.Errorf("deleting the extra rows of %s is incomplete; repeat the command to continue: %w", of.table.name, err)
		}
		knots, done = knots[n:], done+n
		j.Progress("extra rows", done)
	}
	return len(j.extras) < before, nil
}

func childrenFirst(rows []*extra) (knots []knot) {
	children := map[string][]int{}
	for i, x := range rows {
		for _, p := range x.pointers {
			children[p.parent] = append(children[p.parent], i)
		}
	}
	for _, positions := range parents.First(len(rows), func(i int) []int { return children[rows[i].identity] }) {
		var k knot
		for _, i := range positions {
			k = append(k, rows[i])
		}
		knots = append(knots, k)
	}
	return knots
}

// batchSize returns how many knots share the next transaction: one cycle, or single rows of one table.
func batchSize(knots []knot) int {
	if len(knots[0]) > 1 {
		return 1
	}
	n := 1
	for n < min(len(knots), pageRows) && len(knots[n]) == 1 && knots[n][0].of == knots[0][0].of {
		n++
	}
	return n
}

// deleteKnots deletes a batch. If the target refuses it, it is halved until the rows at fault are found.
func (j *job) deleteKnots(ctx context.Context, knots []knot) error {
	free, err := j.withoutReferred(ctx, knots)
	if err != nil || len(free) == 0 {
		return err
	}
	switch err := j.sendDeletion(ctx, free); {
	case err == nil:
		for _, x := range slices.Concat(free...) {
			j.recordDeleted(x)
		}
	case !causedByRows(err):
		return err
	case len(free) > 1:
		if err := j.deleteKnots(ctx, free[:len(free)/2]); err != nil {
			return err
		}
		return j.deleteKnots(ctx, free[len(free)/2:])
	case client.HasCode(err, codeHasChildren):
		j.extras = append(j.extras, free[0]...)
	default:
		result, detail := Refused, "it can't be deleted: "+err.Error()
		if client.HasCode(err, program.CodeConflict) || client.HasCode(err, codeUnselected) {
			result, detail = Kept, changedMeanwhile
		}
		for _, x := range free[0] {
			x.of.record(x.Key, result, detail)
		}
	}
	return nil
}

// withoutReferred returns the knots whose children all go before them or with them. The others wait.
func (j *job) withoutReferred(ctx context.Context, knots []knot) (free []knot, err error) {
	counts := map[*extra][]int{}
	for _, rows := range byTable(slices.Concat(knots...)) {
		found, err := rows[0].of.countChildren(ctx, rows)
		if err != nil {
			return nil, err
		}
		for i, x := range rows {
			counts[x] = found[i]
		}
	}
	earlier := map[pointer]int{} // in this batch
	for _, k := range knots {
		own := map[pointer]int{}
		for _, x := range k {
			for _, p := range x.pointers {
				own[p]++
			}
		}
		isFree := true
		for _, x := range k {
			j.sortChildren(x, counts[x], own, earlier)
			isFree = isFree && !x.isReferred()
		}
		if !isFree {
			j.extras = append(j.extras, k...)
			continue
		}
		free = append(free, k)
		for p, n := range own {
			earlier[p] += n
		}
	}
	return free, nil
}

// sortChildren divides the rows that refer to x into those of its knot, those that go earlier, and those that stay.
func (j *job) sortChildren(x *extra, counts []int, own, earlier map[pointer]int) {
	x.Children, x.staying, x.needsEarlier = []int{}, nil, false
	for i, via := range x.of.incoming() {
		p := pointer{via, x.identity}
		gone := earlier[p] + j.released[p]
		if j.DryRun && gone >= maxCounted {
			j.warnOnce(fmt.Sprintf("a dry run counts up to %d children of a row, so it may miss some of %s that prevent a deletion",
				maxCounted, via.child.name))
		}
		x.Children = append(x.Children, own[p])
		x.staying = append(x.staying, max(counts[i]-own[p]-gone, 0))
		x.needsEarlier = x.needsEarlier || gone > 0
	}
}

func (x *extra) isReferred() bool {
	return slices.ContainsFunc(x.staying, func(n int) bool { return n > 0 })
}

// byTable groups rows without changing their order within a table.
func byTable(rows []*extra) (groups [][]*extra) {
	for _, x := range rows {
		at := slices.IndexFunc(groups, func(g []*extra) bool { return g[0].of == x.of })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], x)
	}
	return groups
}

func (j *job) sendDeletion(ctx context.Context, knots []knot) error {
	if j.DryRun { // it has deleted no children, so it can try only the rows without any
		knots = slices.DeleteFunc(slices.Clone(knots), func(k knot) bool {
			return slices.ContainsFunc(k, func(x *extra) bool { return x.needsEarlier })
		})
	}
	if len(knots) == 0 {
		return nil
	}
	doc, err := j.deletion(knots)
	switch {
	case err != nil:
		return err
	case j.DryRun:
		return j.try(ctx, doc)
	}
	_, err = j.client.Transact(ctx, j.Target, doc, "")
	return err
}

// deletion returns the transaction for a batch. A cycle is checked as a whole, then opened, and then deleted.
func (j *job) deletion(knots []knot) ([]byte, error) {
	tables := byTable(slices.Concat(knots...))
	if len(knots[0]) == 1 {
		of := tables[0][0].of
		steps := append(of.guards(), of.deleteStep())
		return document(object{"in": "params.items", "as": "x", "do": steps}, of.extraType(), tables[0], "null")
	}
	rowsOf := map[string][]*extra{}
	for _, rows := range tables {
		rowsOf[rows[0].of.target().name] = rows
	}
	names, _ := j.rules.Order(slices.Sorted(maps.Keys(rowsOf)))
	slices.Reverse(names) // a reference that can't be opened leads to an earlier table
	var guards, openings, deletions []object
	types, params := object{}, object{}
	for i, name := range names {
		of, param := rowsOf[name][0].of, fmt.Sprint("items", i)
		types[param], params[param] = []object{of.extraType()}, rowsOf[name]
		each := func(steps ...object) object {
			return object{"each": object{"in": "params." + param, "as": "x", "do": steps}}
		}
		guards = append(guards, each(of.guards()...))
		if set := of.standIns(); len(set) > 0 {
			openings = append(openings, each(object{"update": object{"table": name, "key": of.table.keyOf("x.key"), "set": set}}))
		}
		deletions = append(deletions, each(of.deleteStep()))
	}
	return encode(object{"steps": slices.Concat(guards, openings, deletions), "types": types, "params": params})
}

// extraType is the type of an extra as a param.
func (j *tableJob) extraType() object {
	key := object{}
	for _, name := range j.table.Key {
		key[name] = j.table.Columns[name].Type
	}
	return object{"key": key, "revision": "int", "children": []string{"int"}}
}

// guards check that the row x is unchanged and still selected, and that nothing else refers to it.
func (j *tableJob) guards() []object {
	key := j.table.keyOf("x.key")
	steps := []object{
		{"expect": object{"table": j.table.name, "key": key, "revision": "x.revision"}},
		{"scan": object{"table": j.table.name, "prefix": key, "where": j.Where, "count": true, "as": "selected"}},
		{"require": object{"expr": "selected == 1", "code": codeUnselected}},
	}
	for i, via := range j.incoming() {
		require := object{"expr": fmt.Sprintf("n%d == x.children[%[1]d] && n%[1]d < %d", i, maxCounted), "code": codeHasChildren}
		steps = append(steps, j.countStep(via, fmt.Sprint("n", i)), object{"require": require})
	}
	return steps
}

// deleteStep is optional, because another row of a cycle may have taken this one along.
func (j *tableJob) deleteStep() object {
	return object{"delete": object{"table": j.table.name, "key": j.table.keyOf("x.key"), "optional": true}}
}

// standIns open the references of the row x that would restrict a deletion: with null, or else with its own key.
func (j *tableJob) standIns() object {
	set, t := object{}, j.target()
	for _, r := range t.References {
		if r.OnDelete != "restrict" {
			continue
		}
		optional := t.Optional(r)
		for i, column := range r.Columns {
			if slices.Contains(optional, column) {
				set[column] = "null"
			} else if len(optional) == 0 && r.Table == t.name && !slices.Contains(t.Key, column) {
				set[column] = j.table.keyOf("x.key")[i]
			}
		}
	}
	return set
}

func (j *job) recordDeleted(x *extra) {
	x.of.record(x.Key, Deleted, "")
	for _, p := range x.pointers {
		if parent := j.extraByIdentity[p.parent]; parent != nil && parent != x {
			parent.of.cascade(p.via).Deleted++
		}
		j.release(p, 1)
	}
	for _, value := range x.unique {
		if value != "" {
			j.unwritten[value] = false
		}
	}
}

// release notes that a dry run would have taken some children from an extra row, or given it some.
func (j *job) release(p pointer, children int) {
	if j.DryRun && j.extraByIdentity[p.parent] != nil {
		j.released[p] += children
	}
}

// releaseReplaced is release for a row that a dry run would have written.
func (j *tableJob) releaseReplaced(w write) {
	if len(j.extras) == 0 {
		return
	}
	now := row{}
	maps.Copy(now, w.old)
	for column, inSource := range j.table.sourceNames {
		if v, written := w.Values[inSource]; written {
			now[column] = v
		}
	}
	for _, p := range j.pointersOf(w.old) {
		j.release(p, 1)
	}
	for _, p := range j.pointersOf(now) {
		j.release(p, -1)
	}
}

// refuseReferred records the extra rows that can't go without changing others.
func (j *job) refuseReferred() {
	for _, x := range j.extras {
		var effects []string
		for i, via := range x.of.incoming() {
			if n := x.staying[i]; n > 0 {
				x.of.cascade(via).Staying += n
				effects = append(effects, fmt.Sprintf("%d of %s by %s (%s)", n, via.child.name, via.name, via.OnDelete))
			}
		}
		detail := "it isn't deleted, because a row that stays refers to it or to its cycle"
		if len(effects) > 0 {
			detail = "it isn't deleted, because rows that stay refer to it: " + strings.Join(effects, ", ")
		}
		x.of.record(x.Key, Refused, detail)
	}
}

// settle repeats what may have become possible. A restored row may let go of an extra parent, whose
// deletion may free a unique value for a missing row, which may be the parent of others.
func (j *job) settle(ctx context.Context) error {
	for {
		if err := j.retryOrphans(ctx); err != nil {
			return fmt.Errorf("rows that refer to later ones are incomplete; repeat the command to continue: %w", err)
		}
		progressed, err := j.deleteExtras(ctx)
		if err != nil {
			return err
		}
		if !progressed {
			break
		}
		waiting := j.displaced
		j.displaced = nil
		for _, o := range waiting {
			if err := o.of.write(ctx, []write{o.write}); err != nil {
				return fmt.Errorf("table %s is incomplete; repeat the command to continue: %w", o.of.table.name, err)
			}
		}
	}
	for _, o := range slices.Concat(j.displaced, j.orphans) {
		o.of.record(o.write.Values, Refused, o.reason)
	}
	j.refuseReferred()
	return nil
}

var errNoSelection = errors.New("--delete-extra needs --where, which limits what is deleted; write --where true to mean all rows")
