package replay

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"

	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// OtherDiff lists the differences at the end in the messages of a topic, the delayed calls or the files.
type OtherDiff struct {
	What       string    `json:"what"` // "topic NAME", "delayed calls" or "files"
	OnlyBefore uint64    `json:"only_before"`
	OnlyAfter  uint64    `json:"only_after"`
	Changed    uint64    `json:"changed"`
	Examples   []RowDiff `json:"examples"` // the key is a message's revision and number, a call's id, or a path
}

// listPage is the number of messages, calls or files that are read at once.
const listPage = 100

// listed is a message, a delayed call or a file. Listings ascend by order.
type listed struct {
	order  string
	key    any
	fields map[string]any
}

// listing reads one kind of state. It stores an error in failed.
type listing func(v *partition.View, failed *error) iter.Seq[listed]

// compareOthers returns what differs, apart from rows.
func (h *rehearsal) compareOthers(before, after *partition.View) ([]OtherDiff, error) {
	kinds := map[string]listing{"delayed calls": listCalls(after.Compiled()), "files": listFiles}
	for _, v := range []*partition.View{before, after} {
		for i := 0; v.Compiled() != nil && i < len(v.Compiled().Topics); i++ {
			name := v.Compiled().Topics[i].Name
			kinds["topic "+name] = listMessages(name)
		}
	}
	diffs := []OtherDiff{}
	for _, what := range slices.Sorted(maps.Keys(kinds)) {
		var errBefore, errAfter error
		d := OtherDiff{What: what, Examples: []RowDiff{}}
		d.compare(kinds[what](before, &errBefore), kinds[what](after, &errAfter), uint64(h.diffs.examples))
		if err := cmp.Or(errBefore, errAfter); err != nil {
			return nil, fmt.Errorf("%s: %w", what, err)
		}
		if d.OnlyBefore+d.OnlyAfter+d.Changed > 0 {
			diffs = append(diffs, d)
		}
	}
	return diffs, nil
}

func (d *OtherDiff) compare(before, after iter.Seq[listed], examples uint64) {
	count := func(n *uint64, key any, a, b map[string]any) {
		if *n++; *n <= examples {
			d.Examples = append(d.Examples, RowDiff{Key: clip(encoded(key)), Before: shownFields(a), After: shownFields(b)})
		}
	}
	next, stop := iter.Pull(after)
	defer stop()
	b, more := next()
	for a := range before {
		for ; more && b.order < a.order; b, more = next() {
			count(&d.OnlyAfter, b.key, nil, b.fields)
		}
		if !more || b.order != a.order {
			count(&d.OnlyBefore, a.key, a.fields, nil)
			continue
		}
		for name := range a.fields {
			if bytes.Equal(encoded(a.fields[name]), encoded(b.fields[name])) {
				delete(a.fields, name)
				delete(b.fields, name)
			}
		}
		if len(a.fields) > 0 {
			count(&d.Changed, a.key, a.fields, b.fields)
		}
		b, more = next()
	}
	for ; more; b, more = next() {
		count(&d.OnlyAfter, b.key, nil, b.fields)
	}
}

func shownFields(fields map[string]any) json.RawMessage {
	if fields == nil {
		return nil
	}
	return clip(encoded(fields))
}

func encoded(v any) []byte {
	if raw, ok := v.(json.RawMessage); ok {
		return raw
	}
	doc, _ := json.Marshal(v) // listings only have texts, numbers and the engine's own JSON
	return doc
}

// listMessages orders by revision. By offset, one missing message would make all later ones differ.
func listMessages(name string) listing {
	return func(v *partition.View, failed *error) iter.Seq[listed] {
		return func(yield func(listed) bool) {
			if v.Compiled() == nil || v.Compiled().Topic(name) == nil {
				return
			}
			r := v.Topics()
			offset, err := r.Offset(name, topic.From{Start: true})
			var revision, number uint64
			for page := []topic.Message(nil); err == nil; {
				if page, err = r.Read(name, offset, listPage); len(page) == 0 {
					break
				}
				for _, m := range page {
					if number++; m.Revision != revision {
						revision, number = m.Revision, 0
					}
					fields := map[string]any{"key": m.Key, "value": json.RawMessage(m.Value), "delay_ms": m.DelayMillis}
					if !yield(listed{fmt.Sprintf("%020d %020d", revision, number), []uint64{revision, number}, fields}) {
						return
					}
					offset = m.Offset + 1
				}
			}
			*failed = err
		}
	}
}

// listCalls names procedures as a schema does, so that renaming one makes no difference.
func listCalls(names *program.Compiled) listing {
	return func(v *partition.View, failed *error) iter.Seq[listed] {
		return func(yield func(listed) bool) {
			r := v.Timers()
			for page := r.Calls("", listPage, false); len(page) > 0; page = r.Calls(page[len(page)-1].ID, listPage, false) {
				for _, c := range page {
					procedure := c.Procedure
					if i, ok := names.Procedure(procedure); ok {
						procedure = names.Procs[i].Name
					}
					fields := map[string]any{
						"call": procedure, "params": json.RawMessage(value.AppendJSON(nil, c.Params)), "due": string(outcome.AppendTime(nil, c.DueMillis)),
						"attempts": c.Retry.Attempts, "retry_after_ms": c.Retry.AfterMillis, "failed": c.Failed(),
					}
					if !yield(listed{c.ID, c.ID, fields}) {
						return
					}
				}
			}
			*failed = r.Err()
		}
	}
}

func listFiles(v *partition.View, failed *error) iter.Seq[listed] {
	return func(yield func(listed) bool) {
		r := v.Files()
		for page, _ := r.List("", "", listPage); len(page) > 0; page, _ = r.List("", page[len(page)-1].Path, listPage) {
			for _, f := range page {
				fields := map[string]any{"size": f.Size, "sha256": f.SHA256.String(), "type": f.Type, "expires_ms": f.ExpiresMillis}
				if !yield(listed{f.Path, f.Path, fields}) {
					return
				}
			}
		}
		*failed = r.Err()
	}
}

// emittedSince returns the messages of the recorded transactions after a revision. They are compared
// at once, because topics don't keep them all until the end.
func (h *rehearsal) emittedSince(revision uint64) (map[uint64][]feed.Message, error) {
	v, err := h.run.recorded.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	list, _, err := v.Emitted(revision, math.MaxInt)
	messages := map[uint64][]feed.Message{}
	for _, e := range list {
		messages[e.Revision] = e.Messages
	}
	return messages, err
}

func sameMessages(a, b []feed.Message) bool {
	return slices.EqualFunc(a, b, func(a, b feed.Message) bool { return a.Topic == b.Topic && bytes.Equal(a.Value, b.Value) })
}

func shownMessages(list []feed.Message) json.RawMessage {
	all := []map[string]any{}
	for _, m := range list {
		all = append(all, map[string]any{"topic": m.Topic, "value": json.RawMessage(m.Value)})
	}
	return clip(encoded(all))
}
