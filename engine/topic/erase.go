package topic

import "lockstep/engine/record"

// ForgetErrors replaces the last errors of a topic's consumers by a note, because they may quote messages.
func ForgetErrors(s record.Store, env Env, topic, note string) (cost uint64, err error) {
	return update(s, env, func(tx *txn) error {
		l, err := tx.log(topic)
		if err != nil {
			return err
		}
		for _, c := range l.consumers() {
			if c.lastError != "" {
				c.lastError = note
			}
		}
		return nil
	})
}

// Untidy returns the topics that still have ids from up to a reading of the retention clock, or records of
// former consumers. Housekeeping deletes both in time.
func (r *Reader) Untidy(clockMillis int64) (names []string, err error) {
	for _, t := range r.env.declared() {
		tx := r.begin()
		l := tx.open(t)
		if l.garbage.count > 0 || l.ids.due(clockMillis) {
			names = append(names, t.Name)
		}
		if tx.err != nil {
			return nil, tx.err
		}
	}
	return names, nil
}

// Older counts what a topic has of the messages up to a revision.
type Older struct {
	Messages int64
	// UntilMillis is when the last of them reaches its age. It is 0 if age doesn't remove it, or if a consumer or a pause keeps it.
	UntilMillis int64
	Copies      []Copies
}

// Copies counts a consumer's own copies of messages.
type Copies struct {
	Consumer       string
	Dead, Redriven int64
}

// Older finds a topic's messages up to a revision. If reading the copies costs too much, the unread ones count as older.
func (r *Reader) Older(topic string, revision uint64) (o Older, err error) {
	tx := r.begin()
	l, err := tx.log(topic)
	if err != nil {
		return o, err
	}
	consumers := l.consumers()
	if revision >= l.trimmedRevision {
		end, err := l.offsetOf(From{Revision: min(revision, tx.Revision)})
		if err != nil {
			return o, tx.end(err)
		}
		o.Messages = int64(end - l.first)
		if o.Messages > 0 && end <= l.firstNeeded(consumers) {
			o.UntilMillis = l.endOf(end - 1)
		}
	}
	for _, c := range consumers {
		copies := Copies{c.name, c.deadUntil(revision), c.redrivenUntil(revision)}
		if copies.Dead+copies.Redriven > 0 {
			o.Copies = append(o.Copies, copies)
		}
	}
	return o, tx.err
}

// endOf returns when its age removes a message that no consumer needs, or 0.
func (l *log) endOf(offset uint64) int64 {
	found := l.segments(offset, 1)
	if l.RetainMillis <= 0 || len(found) == 0 || l.keepsOld(&found[0]) {
		return 0
	}
	return found[0].timeMillis + l.RetainMillis
}

// deadUntil counts the dead messages up to a revision. They come first, because revisions grow with offsets.
func (c *consumer) deadUntil(revision uint64) (count int64) {
	if c.dead.count == 0 {
		return 0
	}
	foundNewer := false
	c.tx.scan(c.dead.prefix, c.dead.key(c.dead.head), func(key, raw []byte) bool {
		var d deadCopy
		if !c.tx.expect(decode(raw, &d), key) {
			return false
		}
		foundNewer = d.message.Revision > revision
		if !foundNewer {
			count++
		}
		return !foundNewer && !c.tx.spent()
	})
	if !foundNewer {
		return int64(c.dead.count)
	}
	return count
}

// redrivenUntil counts the pending messages up to a revision that the topic itself no longer has.
func (c *consumer) redrivenUntil(revision uint64) (count int64) {
	if first, ok := c.pending.first(); !ok || first.offset >= c.log.first {
		return 0
	}
	prefix, gaveUp := subkey(c.prefix, areaCopy, ""), false
	c.tx.scan(prefix, prefix, func(key, raw []byte) bool {
		var m Message
		if !c.tx.expect(decode(raw, &m), key) || m.Revision > revision {
			return false
		}
		count++
		gaveUp = c.tx.spent()
		return !gaveUp
	})
	if gaveUp {
		return int64(c.pending.count)
	}
	return count
}
