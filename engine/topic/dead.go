package topic

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/record"
)

// deadCopy is a consumer's copy of a dead message.
type deadCopy struct {
	message Message
	// Its dead letter. Without one, letterTopic is 0.
	letterTopic  uint32
	letterOffset uint64
	// Only format 7 stores when and why it died.
	revision uint64
	attempts int
	reason   string
}

func (d *deadCopy) fields(c *record.Codec) {
	d.message.fields(c)
	record.Numbers(c, &d.letterTopic)
	record.Numbers(c, &d.letterOffset)
	if d.reason != "" || c.More() { // other records end here
		record.Numbers(c, &d.revision)
		record.Numbers(c, &d.attempts)
		record.Texts(c, &d.reason)
	}
}

func (d *deadCopy) size() int { return d.message.size() + len(d.reason) }

// obituary says where and why a message died.
func (c *consumer) obituary(d *deadCopy) *Dead {
	return &Dead{
		Topic: c.log.Name, Consumer: c.name, ID: d.message.ID, Offset: c.log.shownOffset(d.message.Offset),
		Attempts: d.attempts, Reason: d.reason,
	}
}

// bury keeps a message for Redrive, and appends a dead letter if the consumer wants one.
func (c *consumer) bury(m Message, attempts int, reason string) {
	if earlier, ok := c.findDead(m.Offset); ok { // from before a seek
		c.removeDead(earlier)
	}
	d := &deadCopy{message: c.log.named(m), revision: c.tx.Revision, attempts: attempts, reason: reason}
	// A letter gets an id from its own topic. That of its message isn't unique there, because
	// topics and consumers share it, and a message can die again.
	letter := Message{Key: m.Key, Value: m.Value, Dead: c.obituary(d)}
	if !c.tx.Guards {
		letter.ID, letter.Dead.ID, d.reason = d.message.ID, "", ""
	}
	if c.DeadLetters != "" {
		// The schema may have changed since the consumer's settings were checked.
		if l, err := c.tx.log(c.DeadLetters); err == nil && !c.staleLetters && c.tx.takesLetters(l.Topic, c.log.Topic) && l.write([]Message{letter}) == nil {
			d.letterTopic, d.letterOffset = l.ID, l.next-1
		} else {
			c.lastError = "topic " + c.DeadLetters + " is full, has another type or was dropped, so the consumer keeps a dead message until a redrive: " + reason
		}
	}
	c.addDead(d)
}

// rescueCopies makes redriven messages dead again if the topic has deleted them, because no seek
// could reach them. It leaves the area inconsistent, so the caller must have discarded that.
func (c *consumer) rescueCopies() error {
	for at := range c.pending.drain(0) {
		if at.offset >= c.log.first {
			return nil
		}
		m, ok := c.message(at.offset)
		c.tx.expect(ok, c.prefix)
		d, p := &deadCopy{message: m}, new(pending)
		if c.tx.Guards {
			p = c.load(at.offset)
			d.revision, d.attempts, d.reason = c.tx.Revision, p.attempts, "a seek took it back after a redrive, and the topic no longer has it"
		}
		if c.pending.remove(at); p.acknowledged {
			c.acknowledged++
		} else {
			c.addDead(d)
		}
	}
	if at, ok := c.pending.first(); ok && at.offset < c.log.first {
		return abort(program.CodeConflict, "consumer %s has more redriven messages than a seek can keep, and topic %s no longer has them; let workers finish them first, or delete the consumer to discard them", c.name, c.log.Name)
	}
	return nil
}

func (c *consumer) countDead(bytes int) {
	c.deadBytes += int64(bytes)
	c.log.deadBytes += int64(bytes)
}

func (c *consumer) findDead(offset uint64) (*deadCopy, bool) {
	d := new(deadCopy)
	return d, c.tx.get(c.dead.key(place{offset: offset}), d)
}

func (c *consumer) addDead(d *deadCopy) {
	c.dead.add(place{offset: d.message.Offset}, d)
	c.countDead(d.size())
}

func (c *consumer) removeDead(d *deadCopy) {
	c.dead.remove(place{offset: d.message.Offset})
	c.countDead(-d.size())
}

// expireLetter deletes the consumer's copy of a dead letter that leaves this topic. Only formats before 10 do that.
func (l *log) expireLetter(letter *Message) {
	c, err := l.tx.consumer(Ref{letter.Dead.Topic, letter.Dead.Consumer})
	if err != nil {
		return // it was deleted with its copies
	}
	offset, _ := c.log.storedOffset(letter.Dead.Offset)
	if d, ok := c.findDead(offset); ok && d.letterTopic == l.ID && d.letterOffset == letter.Offset {
		c.removeDead(d)
	}
}

// redrive makes dead messages pending again, oldest first and with all their attempts.
func (c *consumer) redrive(limit int64) (result Redriven, err error) {
	if limit < 0 {
		return result, invalid("max must not be negative")
	}
	for at := range c.dead.drain(0) {
		d, ok := c.findDead(at.offset)
		if !c.tx.expect(ok, c.dead.prefix) {
			break
		}
		c.disturb(at.offset)
		c.removeDead(d)
		// After a seek, the message may be on its way already.
		if _, pending := c.find(at.offset); !pending && at.offset < c.cursor && !c.readmit(&d.message) {
			c.addDead(d)
			break
		}
		if result.Count++; int64(result.Count) == limit {
			break
		}
	}
	result.More = c.dead.count > 0
	return result, nil
}

// discardDead deletes dead messages, all or none. It takes the offsets that clients see.
func (c *consumer) discardDead(all offsets) (result Discarded, err error) {
	if len(all) > MaxBatch {
		return result, invalid("a request may have at most %d offsets; send several", MaxBatch)
	}
	slices.Sort(all)
	for _, shown := range slices.Compact(all) {
		if c.tx.spent() { // it reads each message, and they may be large
			return result, abort(program.CodeLimitExceeded, "these dead messages are too large for one request, so none was discarded; send at most %d of the offsets at once", result.Count)
		}
		stored, _ := c.log.storedOffset(shown)
		d, ok := c.findDead(stored)
		if !ok || c.log.shownOffset(stored) != shown {
			return result, abort(program.CodeConflict, "consumer %s has no dead message at offset %d, so none was discarded; list its dead messages for their offsets", c.name, shown)
		}
		c.disturb(stored)
		c.removeDead(d)
		result.Count++
	}
	return result, nil
}

// died reports whether the message of a receipt is dead.
func (c *consumer) died(r receipt) bool {
	if r.Ref != (Ref{c.log.Name, c.name}) || r.revision <= c.created {
		return false
	}
	d, ok := c.findDead(r.offset)
	return ok && d.message.Revision < r.revision // after a recovery, the offset may have another message
}
