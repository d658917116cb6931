package writeback

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/engine/schema"
	"lockstep/router/client"
)

// maxRemembered keeps each set of keys within about 300 MB.
const maxRemembered = 3_000_000

// link is a reference that one of the groups declares.
type link struct {
	parent  *table
	columns []string // with the source's names
}

// key returns the key that a row refers to, or nil.
func (l link) key(r row) row {
	key := row{}
	for i, name := range l.columns {
		if r[name] == nil || string(r[name]) == "null" {
			return nil
		}
		key[l.parent.Key[i]] = r[name]
	}
	return key
}

// label names a row for people and for sets.
func (t *table) label(r row) string {
	var key []json.RawMessage
	for _, name := range t.Key {
		key = append(key, r[name])
	}
	return fmt.Sprintf("%s %s", t.name, key)
}

// withoutStrangers refuses the writes that would give a row the wrong parent. After a fork, the
// sequences of both groups issue the same numbers to different rows. Such a row is a stranger.
func (j *tableJob) withoutStrangers(ctx context.Context, writes []write) (kept []write, err error) {
	if j.SameRows {
		return writes, nil
	}
	if len(j.strangers) > maxRemembered {
		clear(j.strangers)
	}
	var rows, replacing []row
	for _, w := range writes {
		if rows = append(rows, w.Values); w.Revision > 0 && j.table.isTarget {
			replacing = append(replacing, w.Values)
		}
	}
	if err := j.judge(ctx, j.table, replacing); err != nil {
		return nil, err
	}
	parents, err := j.strangeParents(ctx, j.table, rows)
	if client.HasCode(err, "forbidden") {
		return nil, fmt.Errorf("comparing the rows' parents, which --same-rows leaves out: %w", err)
	} else if err != nil {
		return nil, err
	}
	const why = "%s %s, which may be another row in %s, because both groups may have issued its number; " +
		"give it a free number in %s, or add --same-rows if it is the same row"
	for i, w := range writes {
		if own := j.strangers[j.table.label(w.Values)]; parents[i] != "" {
			j.record(w.Values, Refused, fmt.Sprintf(why, "it refers to the parent", parents[i], j.Target, j.Source))
		} else if own != "" {
			j.record(w.Values, Refused, fmt.Sprintf(why, "it would get the children of", own, j.Target, j.Source))
		} else {
			kept = append(kept, w)
		}
	}
	return kept, nil
}

// strangeParents returns for each row the label of a stranger among its ancestors, or "".
func (j *job) strangeParents(ctx context.Context, t *table, rows []row) ([]string, error) {
	found := make([]string, len(rows))
	for _, l := range t.links {
		keys := make([]row, len(rows))
		for i, r := range rows {
			keys[i] = l.key(r)
		}
		if err := j.judge(ctx, l.parent, keys); err != nil {
			return nil, err
		}
		for i, key := range keys {
			if key != nil && found[i] == "" {
				found[i] = j.strangers[l.parent.label(key)]
			}
		}
	}
	return found, nil
}

// judge adds the keys that both groups have to j.strangers.
func (j *job) judge(ctx context.Context, t *table, keys []row) error {
	keys = slices.DeleteFunc(slices.Clone(keys), func(key row) bool {
		_, known := j.strangers[t.label(key)]
		return known || key == nil
	})
	if len(keys) == 0 || !t.dependsOnNumbers(map[*table]bool{}) {
		return nil
	}
	in := &tableJob{job: j, table: t}
	ours, err := in.find(ctx, j.Source, keys, "", client.QueryOptions{})
	if err != nil {
		return err
	}
	theirs, err := in.find(ctx, j.Target, keys, "", client.QueryOptions{})
	if err != nil {
		return err
	}
	oursThen, theirsThen := in.whenShared(ctx, j.Source, keys, ours), in.whenShared(ctx, j.Target, keys, theirs)
	var open []row // their parents decide
	var labels []string
	for i, key := range keys {
		if len(ours[i]) == 0 || len(theirs[i]) == 0 {
			continue
		}
		label := t.label(key)
		switch j.strangers[label] = ""; {
		case t.wasOne(oursThen[i], theirsThen[i]):
		case t.numbered && len(t.differences(ours[i][0], theirs[i][0])) > 0:
			j.strangers[label] = label
		default:
			open, labels = append(open, ours[i][0]), append(labels, label)
		}
	}
	parents, err := j.strangeParents(ctx, t, open)
	for i, parent := range parents {
		j.strangers[labels[i]] = parent
	}
	return err
}

// whenShared returns a group's rows as they were when the groups parted: empty if there was none, and nil if that is unknown.
func (j *tableJob) whenShared(ctx context.Context, group string, keys []row, now [][]row) (then [][]row) {
	if j.shared > 0 {
		then, _ = j.find(ctx, group, keys, "", client.QueryOptions{ReadOptions: client.ReadOptions{AtRevision: j.shared}})
	}
	if len(then) == len(keys) {
		return then
	}
	then = make([][]row, len(keys)) // the group no longer has that state
	for i, found := range now {
		if len(found) > 0 && j.isShared(found[0]) {
			then[i] = found
		}
	}
	return then
}

// wasOne reports whether a group had the row when they parted, and the other doesn't contradict that.
func (t *table) wasOne(a, b []row) bool {
	if a == nil || b == nil {
		return len(a)+len(b) > 0
	}
	return len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(t.differences(a[0], b[0]), func(name string) bool {
		return a[0][name] != nil && b[0][name] != nil // a column may have been added since
	})
}

// isShared reports whether a row was written before the groups parted. A sequence never issues its number again.
func (j *job) isShared(r row) bool {
	var revision uint64
	return json.Unmarshal(r[schema.RevisionField], &revision) == nil && revision <= j.shared
}

func (t *table) dependsOnNumbers(seen map[*table]bool) bool {
	seen[t] = true
	return t.numbered || slices.ContainsFunc(t.links, func(l link) bool { return !seen[l.parent] && l.parent.dependsOnNumbers(seen) })
}
