package topic

import (
	"bytes"
	"encoding/binary"
	"sort"
	"strconv"

	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// log is a topic that a call has opened.
type log struct {
	*schema.Topic
	tx              *txn
	messages, state []byte // prefixes of its keys
	stored          []byte
	opened          []*consumer
	window          []Message // those that were read last

	first, next     uint64 // offsets
	trimmedRevision uint64 // of the last message that retention deleted
	areas           uint64 // number of the last area
	bytes           int64  // of its segments
	deadBytes       int64  // of its consumers' dead messages
	sweepAtMillis   int64  // no sweep is due before this tx.now
	ids, garbage    queue
	jumps           []jump // oldest first
	// barredMillis is how long barriers have lasted until barredAtMillis, both by Env.ClockMillis.
	barredMillis, barredAtMillis int64
}

func (l *log) fields(c *record.Codec) {
	record.Numbers(c, &l.first, &l.next, &l.trimmedRevision, &l.areas)
	record.Numbers(c, &l.bytes, &l.deadBytes, &l.sweepAtMillis)
	l.ids.fields(c)
	l.garbage.fields(c)
	if len(l.jumps) > 0 || l.barredAtMillis != 0 || c.More() { // other records end here
		record.List(c, &l.jumps, (*jump).fields)
		record.Numbers(c, &l.barredMillis, &l.barredAtMillis)
	}
}

// segment is a record of messages from one append. Its key is its last offset, so one seek
// finds the segment of any message.
type segment struct {
	first, revision uint64
	timeMillis      int64
	messages        []Message
	bytes           int64 // as stored, with its key
}

func (s *segment) fields(c *record.Codec) {
	record.Numbers(c, &s.first, &s.revision)
	record.Numbers(c, &s.timeMillis)
	record.List(c, &s.messages, (*Message).content)
}

func (s *segment) end() uint64 { return s.first + uint64(len(s.messages)) }

func (tx *txn) log(name string) (*log, error) {
	if tx.Schema == nil || tx.Schema.Topic(name) == nil {
		return nil, abort(CodeUnknownTopic, "there is no topic %s; declare it under topics in the schema", quote(name))
	}
	return tx.open(tx.Schema.Topic(name)), nil
}

func (tx *txn) open(t *schema.Topic) *log {
	for _, l := range tx.logs {
		if l.ID == t.ID {
			return l
		}
	}
	l := &log{
		Topic: t, tx: tx,
		messages: binary.BigEndian.AppendUint32([]byte{tx.MessageSpace}, t.ID),
		state:    tx.statePrefix(t),
	}
	l.ids.bind(tx, l.state, keyIDsByAge)
	l.garbage.bind(tx, l.state, keyGarbage)
	l.stored = tx.load(subkey(l.state, keyHeader, ""), l)
	tx.logs = append(tx.logs, l)
	return l
}

func (l *log) save() {
	for _, c := range l.opened {
		l.tx.putIfChanged(subkey(l.state, keyConsumer, c.name), c, c.stored)
	}
	l.tx.putIfChanged(subkey(l.state, keyHeader, ""), l, l.stored)
}

// append appends the drafts whose ids are new.
func (l *log) append(drafts []Draft) (Appended, error) {
	l.jumpIfDue()
	result := Appended{FirstOffset: l.shownOffset(l.next)}
	if len(drafts) == 0 || len(drafts) > MaxAppend {
		return result, invalid("an append must have 1 to %d messages, not %d", MaxAppend, len(drafts))
	}
	messages := make([]Message, 0, len(drafts))
	ids := make([]string, len(drafts))
	for i, d := range drafts {
		if err := d.Check(); err != nil {
			return result, invalid("message %d: %v", i+1, err)
		}
		m := Message{ID: d.ID, Key: d.Key, Value: d.Value, DelayMillis: d.DelayMillis}
		if d.ID != "" {
			name, err := l.claimID(&m, l.next+uint64(len(messages)))
			if err != nil {
				return result, err
			}
			if name == "" {
				continue
			}
			ids[len(messages)] = name
		}
		messages = append(messages, m)
	}
	l.rememberIDs(ids[:len(messages)])
	result.Appended, result.Duplicates = len(messages), len(drafts)-len(messages)
	result.ID = l.named(Message{ID: drafts[0].ID, Revision: l.tx.Revision, Offset: l.next}).ID
	return result, l.write(messages)
}

// write stores all messages at the end of the topic, or none if they don't fit.
func (l *log) write(messages []Message) error {
	var keys, records [][]byte
	next, total := l.next, int64(0)
	for len(messages) > 0 {
		n, size := 0, 0
		for ; n < min(len(messages), recordMessages) && size < recordBytes; n++ {
			size += messages[n].size()
		}
		s := segment{first: next, revision: l.tx.Revision, timeMillis: l.tx.NowMillis, messages: messages[:n]}
		key, raw := numbered(l.messages, s.end()-1), encode(&s)
		keys, records = append(keys, key), append(records, raw)
		next, total, messages = s.end(), total+int64(len(key)+len(raw)), messages[n:]
	}
	if used := l.bytes + l.deadBytes; total > 0 && used+total > l.MaxBytes && !l.tx.overfill {
		return l.full(used, total)
	}
	l.jumpIfDue()
	for i, key := range keys {
		l.tx.set(key, records[i])
	}
	l.next, l.bytes = next, l.bytes+total
	return nil
}

// full explains why an append does not fit, and whether waiting can help.
func (l *log) full(used, total int64) error {
	if total > l.MaxBytes {
		return abort(CodeFull, "an append of %d bytes never fits topic %s, whose max_size is %d; append less at once, or raise max_size", total, l.Name, l.MaxBytes)
	}
	if kept := l.keptForEver(); kept+total > l.MaxBytes {
		return abort(CodeFull, "topic %s keeps %d of at most %d bytes because retain has a size and no age, so waiting makes no room for %d more; append less at once, lower retain.size, set retain.age, or raise max_size", l.Name, kept, l.MaxBytes, total)
	}
	return abort(CodeFull, "topic %s has %d of at most %d bytes and no room for %d more; let its consumers catch up, redrive their dead messages, delete unused consumers, lower retain, or raise max_size", l.Name, used, l.MaxBytes, total)
}

// keptForEver returns a size below which trimming will not take the topic.
func (l *log) keptForEver() int64 {
	if l.RetainMillis > 0 || l.first == l.next {
		return 0
	}
	if oldest := l.segments(l.first, 1); oldest != nil && l.retains(&oldest[0]) {
		return l.bytes
	}
	return l.RetainBytes
}

func (m *Message) size() int { return len(m.ID) + len(m.Key) + len(m.Value) }

func (m *Message) dueMillis() int64 { return m.TimeMillis + m.DelayMillis }

// named gives a message an id if its sender did not. The id has the revision, because an
// older format reuses offsets, and the topic's number, because a transaction may write several topics.
func (l *log) named(m Message) Message {
	if m.ID == "" {
		m.ID = strconv.FormatUint(m.Revision, 10) + "-" + strconv.FormatUint(uint64(l.ID), 10) + "-" + strconv.FormatUint(l.shownOffset(m.Offset), 10)
	}
	return m
}

// segments reads the segments of up to n messages, from a retained offset on.
func (l *log) segments(offset uint64, n int) (found []segment) {
	from, size := numbered(l.messages, offset), 0
	l.tx.scan(l.messages, from, func(key, raw []byte) bool {
		s := segment{bytes: int64(len(key) + len(raw))}
		if !l.tx.expect(decode(bytes.Clone(raw), &s), key) {
			return false
		}
		for i := range s.messages {
			m := &s.messages[i]
			m.Offset, m.Revision, m.TimeMillis = s.first+uint64(i), s.revision, s.timeMillis
		}
		found, size = append(found, s), size+len(raw)
		return s.end() < min(offset+uint64(n), l.next) && size < readAheadBytes
	})
	if !l.tx.expect(len(found) > 0 && found[0].first <= offset && offset < found[0].end(), from) {
		return nil
	}
	return found
}

// message returns a retained message. It reads further ahead as long as the offsets are consecutive.
func (l *log) message(offset uint64) Message {
	ahead := 1
	if n := uint64(len(l.window)); n > 0 && offset >= l.window[0].Offset {
		if i := offset - l.window[0].Offset; i < n {
			return l.window[i]
		} else if i == n {
			ahead = min(4*len(l.window), recordMessages)
		}
	}
	l.window = nil
	for _, s := range l.segments(offset, ahead) {
		if l.window == nil {
			l.window = s.messages // one segment needs no copy
		} else {
			l.window = append(l.window, s.messages...)
		}
	}
	if len(l.window) == 0 {
		return Message{} // the txn has the error
	}
	return l.window[offset-l.window[0].Offset]
}

// offsetOf returns the offset of the first message at or after a position.
func (l *log) offsetOf(from From) (uint64, error) {
	switch {
	case from.End:
		return l.next, nil
	case from.Revision == 0:
		return l.first, nil
	case from.Revision > l.tx.Revision:
		return 0, invalid("from: the group has not reached revision %d; it is at %d", from.Revision, l.tx.Revision)
	case from.Revision < l.trimmedRevision:
		return 0, abort(CodeTrimmed, "topic %s only retains the messages after revision %d; begin there, or at its start", l.Name, l.trimmedRevision)
	}
	n := sort.Search(int(l.next-l.first), func(i int) bool { return l.message(l.first+uint64(i)).Revision > from.Revision })
	return l.first + uint64(n), nil
}
