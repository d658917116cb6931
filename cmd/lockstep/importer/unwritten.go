package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/client"
)

// maxUnwritten keeps the keys of a dry run within about 300 MB.
const maxUnwritten = 10_000_000

// Unwritten has the keys and unique values that a dry run would have written. The group checks each
// batch alone, so it misses their repeats and rejects references to them. The zero value is empty.
type Unwritten struct {
	// Stored reads the group's tables, for the rows that the group can't judge.
	Stored Rows

	keys map[uint64]bool // true: a sequence gave it
	// unique has the key of the row that holds each value, and for an upsert the value that each row holds.
	unique map[uint64]uint64
	// awaited has the first line that needs each missing key, by "table.reference".
	awaited map[string]map[uint64]int64
}

// Dangling fails if the rows of all tables leave a postponed reference without a target.
func (u *Unwritten) Dangling() (err error) {
	for _, name := range slices.Sorted(maps.Keys(u.awaited)) {
		var lines []int64
		for key, line := range u.awaited[name] {
			if _, ok := u.keys[key]; !ok {
				lines = append(lines, line)
			}
		}
		if len(lines) > 0 {
			err = errors.Join(err, fmt.Errorf("the import could not add the reference %s: line %d refers to a row that is missing or rejected; fix the input", name, slices.Min(lines)))
		}
	}
	return err
}

// dryRun applies Unwritten to the rows of one table.
type dryRun struct {
	*Unwritten
	*links
	indexes   []keyOf // the unique ones
	existing  string
	postponed []string
	counters  map[string]int64 // of the key's sequences, as the import would have left them; missing if unknown
	columns   []string
	notify    func(string)
	warned    bool
	parents   map[uint64]bool   // see readParents
	holders   map[uint64]uint64 // the key of the stored row that has each unique value; see isFreed
	lost      map[uint64]bool   // the keys of the batch's rows that the group has accepted, and the import would reject
}

// newDryRun returns nil unless the job is a dry run that knows its table.
func newDryRun(ctx context.Context, j *job) (*dryRun, error) {
	if !j.DryRun || j.Matcher == nil {
		return nil, nil
	}
	d := &dryRun{Unwritten: j.Unwritten, links: j.links, existing: j.Existing, postponed: j.Postponed, columns: j.columns, notify: j.Notify}
	if d.Unwritten == nil {
		d.Unwritten = &Unwritten{}
	}
	if d.unique = map[uint64]uint64{}; d.keys == nil {
		d.keys, d.awaited = map[uint64]bool{}, map[string]map[uint64]int64{}
	}
	for _, name := range slices.Sorted(maps.Keys(j.Matcher.table.Indexes)) {
		if x := j.Matcher.table.Indexes[name]; j.Matcher.table.Unique[name] {
			index, err := j.Matcher.keyOf(name, x.Columns, j.columns)
			if err != nil {
				return nil, err
			}
			d.indexes = append(d.indexes, index)
		} else if j.Matcher.table.Partial[name].Unique && j.Notify != nil {
			j.Notify("A dry run may miss rows of the file that have the same values in the partial index " + name + ".")
		}
	}
	if _, isNew := j.client.(*EmptyGroup); isNew && d.Stored != nil {
		if err := d.readParents(); err != nil {
			return nil, err
		}
	}
	return d, d.readCounters(ctx, j)
}

// readParents keeps the keys of the stored rows that references may lead to.
func (d *dryRun) readParents() (err error) {
	d.parents = map[uint64]bool{}
	for _, r := range d.references {
		err = errors.Join(err, scan(d.own.columns.matcher.document, d.Stored, r.Table, func(_ *links, key uint64, _ []byte) error {
			if d.hasRoom() {
				d.parents[key] = true
			}
			return nil
		}))
	}
	return err
}

// isFreed reports whether earlier rows of an upsert have freed the stored unique values that reject a row.
// The group hasn't checked its references then, so they become those of the rejection.
func (d *dryRun) isFreed(it *item, key uint64) (freed bool) {
	if it.Rejected.Code != program.CodeUniqueViolation || d.existing != "update" || d.Stored == nil {
		return false
	}
	if d.holders == nil {
		d.holders = map[uint64]uint64{}
		err := scan(d.own.columns.matcher.document, d.Stored, d.own.table, func(_ *links, holder uint64, row []byte) error {
			for _, x := range d.indexes {
				if hash, _ := x.hash(row); !slices.ContainsFunc(x.given(), value.Value.IsNull) && d.hasRoom() {
					d.holders[hash] = holder
				}
			}
			return nil
		})
		if err = errors.Join(err, d.readParents()); err != nil {
			clear(d.holders)
			d.notify("this dry run may reject a unique value that an earlier batch would have freed: " + err.Error())
		}
	}
	for i, x := range d.indexes {
		hash, _ := x.hash(it.Row)
		if holder, stored := d.holders[hash]; stored && holder != key {
			if now, changed := d.unique[holder+uint64(i)+1]; !changed || now == hash {
				return false
			}
			freed = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.targets)) {
		if _, known := d.targets[name].hash(it.Row); freed && known && !slices.ContainsFunc(d.targets[name].given(), value.Value.IsNull) {
			it.Rejected.references = append(it.Rejected.references, name)
		}
	}
	return freed
}

func (d *dryRun) hasRoom() bool {
	full := len(d.keys)+len(d.unique)+len(d.parents)+len(d.holders) >= maxUnwritten
	if full && !d.warned {
		d.warned = true
		d.notify(fmt.Sprintf("a dry run remembers %d keys and unique values, so it may miss repeats of later rows, and wrongly reject references to them", maxUnwritten))
	}
	return !full
}

func (d *dryRun) readCounters(ctx context.Context, j *job) (err error) {
	if !slices.ContainsFunc(j.Matcher.table.Key, j.Matcher.IsSequence) {
		return nil
	}
	if d.counters, err = j.client.Sequences(ctx, j.Group, j.Table); client.HasCode(err, "forbidden") {
		if d.isTarget {
			j.Notify("the caller may not read the counters of " + j.Table + ", so a dry run rejects references to the rows that they would number")
		}
		return nil
	}
	for column, last := range d.counters {
		d.counters[column] = max(last, j.Counters[column])
	}
	return err
}

// correct turns the group's result for a batch alone into the one that the import would get.
func (j *job) correct(ctx context.Context, b *batch, result *client.ImportResult) error {
	if j.dry == nil {
		return nil
	}
	skipped, err := j.findSkipped(ctx, b, result)
	if err != nil {
		return err
	}
	var fresh []item // with a key that the input has not had
	var accepted int64
	j.dry.lost = map[uint64]bool{}
	for i := range b.items {
		it := &b.items[i]
		if starts := it.cycle > 0 && (i == 0 || b.items[i-1].cycle == 0); starts && result.Cycles && i+it.cycle < len(b.items) {
			j.dry.excuseCycle(b.items[i:][:it.cycle+1])
		}
		if j.dry.accept(it, skipped[i]) {
			fresh = append(fresh, *it)
		}
		if it.Rejected == nil {
			accepted++
		}
	}
	if len(result.Rejected) == 0 && len(fresh) == len(b.sent) {
		return nil
	}
	result.ImportCounts = client.ImportCounts{Inserted: int64(len(fresh))}
	if j.Existing != "" && len(fresh) > 0 {
		// A rejection doesn't say whether the row exists. The group skips those that do, whatever they refer to.
		probe, err := j.send(ctx, &batch{items: fresh, existing: "skip"}, j.note, true)
		if err != nil {
			return err
		}
		result.Inserted -= probe.Skipped
	}
	if j.Existing == "skip" {
		result.Skipped = accepted - result.Inserted
	} else {
		result.Updated = accepted - result.Inserted
	}
	return nil
}

// findSkipped says which items the group has skipped, if that matters: they take no unique values.
func (j *job) findSkipped(ctx context.Context, b *batch, result *client.ImportResult) (map[int]bool, error) {
	skipped := map[int]bool{}
	for from, more := 0, result.Skipped > 0 && len(j.dry.indexes) > 0; more; {
		rest := &batch{items: slices.Clone(b.items[from:]), existing: "reject"}
		probe, err := j.send(ctx, rest, j.note, true)
		if err == nil {
			err = rest.reject(probe, j.columns)
		}
		if err != nil {
			return nil, err
		}
		for i, it := range rest.items {
			skipped[from+i] = it.Rejected != nil && it.Rejected.Code == program.CodeAlreadyExists
		}
		from, more = from+len(rest.items), probe.More
	}
	return skipped, nil
}

// accept decides a row as the import would. It reports whether the row is the first accepted one with its key.
func (d *dryRun) accept(it *item, skipped bool) bool {
	if it.Rejected != nil && slices.Contains([]string{"", program.CodeInvalid, program.CodeConflict}, it.Rejected.Code) {
		return false
	}
	key, known := d.own.hash(it.Row)
	drawn, repeated := d.keys[key]
	reject := func(code, format string) {
		message := fmt.Sprintf(format, d.own.table, program.KeyText(d.own.given()))
		it.reject(client.RejectedRow{Code: code, Columns: d.own.columns.matcher.table.Key, Message: message}, d.columns)
	}
	if !known {
		key = rand.Uint64() // the table gives it one of its own
	}
	if it.Rejected == nil && !repeated {
		defer func() {
			if it.Rejected != nil {
				d.lost[key] = true
			}
		}()
	}
	switch {
	case drawn:
		reject(program.CodeConflict, "the sequence of %s may have given the key %s to an earlier row of this import; give this row another key or none")
	case repeated && d.existing == "":
		reject(program.CodeAlreadyExists, "%s already has a row with the key %s")
	case repeated && d.existing == "skip":
		it.Rejected = nil
	case it.Rejected != nil && len(it.Rejected.references) == 0 && !d.isFreed(it, key):
	case (skipped || d.isUnique(it, key)) && d.excuse(it):
		if it.Rejected = nil; !skipped {
			d.takeValues(key)
		}
		d.remember()
		return !repeated
	}
	return false
}

// isUnique rejects a row if another has one of its unique values.
func (d *dryRun) isUnique(it *item, key uint64) bool {
	for _, x := range d.indexes {
		hash, _ := x.hash(it.Row)
		if holder, taken := d.unique[hash]; taken && holder != key {
			message := "another row of " + d.own.table + " has the same values in the unique index " + x.table
			it.reject(client.RejectedRow{Code: program.CodeUniqueViolation, Columns: x.columns.matcher.table.Key, Message: message}, d.columns)
			return false
		}
	}
	return true
}

// takeValues keeps the unique values of the row that isUnique has read.
func (d *dryRun) takeValues(key uint64) {
	for i, x := range d.indexes {
		hash, known := x.hashOfRead()
		if !known || !d.hasRoom() {
			continue
		}
		if held := key + uint64(i) + 1; d.existing == "update" {
			delete(d.unique, d.unique[held])
			d.unique[held] = hash
		}
		// Nulls may repeat, and an upsert keeps the values that it doesn't give.
		if !slices.ContainsFunc(x.columns.columns[:x.columns.key], func(c watched) bool {
			return c.given && c.value.IsNull() || !c.given && (d.existing == "update" || c.kind.Nullable)
		}) {
			d.unique[hash] = key
		}
	}
}

// excuseCycle takes back the rejections of rows that lack only each other.
func (d *dryRun) excuseCycle(items []item) {
	var waiting []*item
	for i := range items {
		it := &items[i]
		if it.Rejected != nil && len(it.Rejected.references) == 0 {
			continue
		}
		key, _ := d.own.hash(it.Row)
		if _, has := d.keys[key]; !has {
			d.keys[key] = false
			defer delete(d.keys, key) // accept adds it for good
			waiting = append(waiting, it)
		}
	}
	for _, it := range waiting {
		if trial := *it; !d.isUnique(&trial, 0) || !d.excuse(&trial) {
			for _, member := range waiting {
				key, _ := d.own.hash(member.Row)
				d.lost[key] = member.Rejected == nil
			}
			return
		}
	}
	for _, it := range waiting {
		it.Rejected = nil
	}
}

// excuse reports whether the import would find the targets of a row. Otherwise the rejection names the
// first that is missing.
func (d *dryRun) excuse(it *item) bool {
	later := map[string]uint64{}
	var missing []string
	if it.Rejected != nil {
		missing = slices.Clip(it.Rejected.references)
	}
	if len(d.lost) > 0 {
		for _, name := range slices.Sorted(maps.Keys(d.targets)) {
			if target, _ := d.targets[name].hash(it.Row); d.lost[target] {
				missing = append(missing, name)
			}
		}
	}
	for _, name := range missing {
		r, ok := d.references[name]
		if !ok {
			return false // the schema has changed meanwhile
		}
		target, known := d.targets[name].hash(it.Row)
		switch _, exists := d.keys[target]; {
		case known && (exists || d.parents[target]):
		case known && slices.Contains(d.postponed, name):
			later[d.own.table+"."+name] = target
		default:
			message := d.own.table + "." + name + " refers to a row that is not in " + r.Table
			it.reject(client.RejectedRow{Code: program.CodeReferenceViolation, Columns: r.Columns, Message: message}, d.columns)
			return false
		}
	}
	for name, target := range later {
		if d.awaited[name] == nil {
			d.awaited[name] = map[uint64]int64{}
		}
		if lines := d.awaited[name]; lines[target] == 0 && len(lines) < maxUnwritten {
			lines[target] = it.Line
		}
	}
	return true
}

// remember numbers the row that accept has read as the import would, and keeps its key.
func (d *dryRun) remember() {
	w, drawn := d.own.columns, false
	for i := range w.key {
		c := &w.columns[i]
		if last, ok := d.counters[c.name]; ok {
			if !c.given {
				c.value, c.given, drawn = value.OfInt(last+1), true, true
			}
			d.counters[c.name] = max(last, c.value.Int())
		}
	}
	if key, known := d.own.hashOfRead(); known && d.hasRoom() {
		d.keys[key] = drawn
	}
}
