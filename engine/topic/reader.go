package topic

import (
	"cmp"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// Reader reads the topics of a snapshot. An error that the caller has caused is a *program.Abort.
type Reader struct {
	source record.Source
	env    Env
}

// NewReader returns a reader of a snapshot.
func NewReader(s record.Source, env Env) *Reader { return &Reader{s, env} }

func (r *Reader) begin() *txn { return &txn{Env: r.env, source: r.source} }

// List describes all topics.
func (r *Reader) List() (all []Status, err error) {
	for _, t := range r.env.declared() {
		s, err := r.Topic(t.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// Topic describes a topic and its consumers.
func (r *Reader) Topic(name string) (Status, error) {
	l, err := r.begin().log(name)
	if err != nil {
		return Status{}, err
	}
	s := Status{
		Name: l.Name, Messages: l.next - l.first, Appended: l.next, Bytes: l.bytes + l.deadBytes, MaxSize: l.MaxBytes,
		FirstOffset: l.shownOffset(l.first), NextOffset: l.shownOffset(l.next),
	}
	if s.Messages > 0 {
		s.OldestMillis = l.message(l.first).TimeMillis
	}
	for _, c := range l.consumers() {
		s.Consumers = append(s.Consumers, c.status(c.oldestMillis()))
	}
	return s, l.tx.err
}

// Consumer describes a consumer.
func (r *Reader) Consumer(ref Ref) (s ConsumerStatus, err error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	if err == nil {
		s = c.status(c.oldestMillis())
	}
	return s, tx.end(err)
}

// Config returns the settings of a consumer. It is cheaper than Consumer, because it reads no messages.
func (r *Reader) Config(ref Ref) (Config, error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	if err != nil {
		return Config{}, tx.end(err)
	}
	return c.Config, nil
}

// Pushed describes all push consumers. It reads no messages, so it leaves out OldestMillis.
func (r *Reader) Pushed() (all []ConsumerStatus, err error) {
	tx := r.begin()
	for _, c := range tx.pushed() {
		all = append(all, c.status(0))
	}
	return all, tx.err
}

func (c *consumer) status(oldestMillis int64) ConsumerStatus {
	broken, lastError := c.trouble(), c.lastError
	if broken != "" && lastError != "" {
		lastError = broken + ". The last failure: " + lastError
	}
	return ConsumerStatus{
		Name: c.name, Topic: c.log.Name, Config: c.Config, Created: c.created, Origin: c.origin, Sought: c.sought, Paused: c.paused,
		Waiting: c.log.next - c.cursor + c.pending.count - c.leased.count, Leased: c.leased.count + c.followers,
		Acknowledged: c.acknowledged, Redelivered: c.redelivered, Dead: c.dead.count,
		OldestMillis: oldestMillis, LastError: cmp.Or(lastError, broken), Broken: broken, StaleFilter: c.staleFilter,
	}
}

// oldestMillis looks at the front of several queues, so that a long delay hides no backlog.
func (c *consumer) oldestMillis() (oldest int64) {
	offsets := []uint64{c.cursor}
	for _, q := range []*queue{&c.pending, &c.ready, &c.leased} {
		if at, ok := q.first(); ok {
			offsets = append(offsets, at.offset)
		}
	}
	for _, offset := range offsets {
		m, ok := c.message(offset)
		if due := m.dueMillis(); ok && due <= c.tx.NowMillis && (oldest == 0 || due < oldest) {
			oldest = due
		}
	}
	return oldest
}

// Offset returns the offset at which reading from a position begins.
func (r *Reader) Offset(topic string, from From) (uint64, error) {
	l, err := r.begin().log(topic)
	if err != nil {
		return 0, err
	}
	offset, err := l.offsetOf(from)
	return l.shownOffset(offset), l.tx.end(err)
}

// Read returns up to limit messages from an offset on. It may return fewer, but none only at the end.
// Its error may be a *LostOffsetError.
func (r *Reader) Read(topic string, offset uint64, limit int) (found []Message, err error) {
	l, err := r.begin().log(topic)
	if err != nil {
		return nil, err
	}
	offset, err = l.resumeAt(offset)
	switch {
	case err != nil:
		return nil, l.tx.end(err)
	case offset >= l.next:
		return nil, l.tx.err
	case offset < l.first:
		return nil, abort(CodeTrimmed, "topic %s only retains the messages from offset %d on; begin there", l.Name, l.shownOffset(l.first))
	}
	for _, s := range l.segments(offset, limit) {
		for _, m := range s.messages {
			if m.Offset >= offset && len(found) < limit {
				found = append(found, l.shown(m))
			}
		}
	}
	return found, l.tx.err
}

// Aging reports whether a topic has messages that their age removes within some time.
func (r *Reader) Aging(withinMillis int64) (bool, error) {
	tx := r.begin()
	aging := slices.ContainsFunc(tx.declared(), func(t *schema.Topic) bool {
		l := tx.open(t)
		if l.first == l.next {
			return false
		}
		oldest := l.segments(l.first, 1)
		return len(oldest) > 0 && !t.Retains(tx.NowMillis+withinMillis-oldest[0].timeMillis, 0)
	})
	return aging, tx.err
}

// Ready reports whether a Receive would make progress. If not, wait for the next revision.
func (r *Reader) Ready(ref Ref) (bool, error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	return err == nil && c.receivable(), tx.end(err)
}

// CanAckAndReceive reports whether the group's format has that operation.
func (r *Reader) CanAckAndReceive() bool { return r.env.Guards }

// Deliveries returns the messages of a Receive that the snapshot includes. It leaves out those
// that were finished and trimmed since.
func (r *Reader) Deliveries(ref Ref, got *Received) ([]Delivery, error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	if err != nil || c.created > got.Revision { // the offsets may be those of a dropped topic
		return nil, tx.end(err)
	}
	all := make([]Delivery, 0, len(got.Offsets))
	for i, offset := range got.Offsets {
		if m, ok := c.message(offset); ok {
			all = append(all, Delivery{c.log.shown(m), receipt{ref, offset, got.Revision, got.Incarnation}.String(), got.Attempts[i]})
		}
	}
	return all, tx.err
}

// Due returns the most urgent housekeeping operation, and when the primary should log it by its
// own clock. The time is 0 if there is no work ahead.
func (r *Reader) Due() (op program.Typed, atMillis int64, err error) {
	name, soonest := "", int64(never)
	for _, t := range r.env.declared() {
		tx := r.begin()
		wait := tx.open(t).dueIn()
		if tx.err != nil {
			return op, 0, tx.err
		}
		if wait < soonest {
			name, soonest = t.Name, wait
		}
	}
	if soonest == never {
		return op, 0, nil
	}
	return program.NewOperation(opHousekeep, []string{name}).Own(), r.env.StampMillis + max(soonest, 0), nil
}
