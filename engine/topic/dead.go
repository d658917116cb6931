package topic

import "lockstep/engine/program"

// deadCopy is a consumer's copy of a dead message.
type deadCopy struct {
	message Message
	// Its dead letter. Without one, letterTopic is 0.
	letterTopic  uint32
	letterOffset uint64
}

func (d *deadCopy) fields(c *codec) {
	d.message.fields(c)
	numbers(c, &d.letterTopic)
	numbers(c, &d.letterOffset)
}

// bury keeps a message for Redrive, and appends a dead letter if the consumer wants one.
func (c *consumer) bury(m Message, attempts int, reason string) {
	if earlier, ok := c.findDead(m.Offset); ok { // from before a seek
		c.removeDead(earlier)
	}
	d := &deadCopy{message: c.log.named(m)}
	if c.DeadLetters != "" {
		letter := d.message
		letter.DelayMillis = 0
		letter.Dead = &Dead{Topic: c.log.Name, Consumer: c.name, Offset: c.log.shownOffset(m.Offset), Attempts: attempts, Reason: reason}
		// The schema may have changed since the consumer's settings were checked.
		if l, err := c.tx.log(c.DeadLetters); err == nil && !c.staleLetters && c.tx.takesLetters(l.Topic, c.log.Topic) && l.write([]Message{letter}) == nil {
			d.letterTopic, d.letterOffset = l.ID, l.next-1
		} else {
			c.lastError = "topic " + c.DeadLetters + " is full, has another type or was dropped, so the consumer keeps a dead message until a redrive: " + reason
		}
	}
	c.dead.add(place{offset: m.Offset}, d)
	c.countDead(d.message.size())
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
		c.pending.remove(at)
		c.dead.add(at, &deadCopy{message: m})
		c.countDead(m.size())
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

func (c *consumer) removeDead(d *deadCopy) {
	c.dead.remove(place{offset: d.message.Offset})
	c.countDead(-d.message.size())
}

// expireLetter deletes the consumer's copy of a dead letter that leaves this topic.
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
		c.removeDead(d)
		// After a seek, the message may be on its way already.
		if _, pending := c.find(at.offset); !pending && at.offset < c.cursor {
			if p := c.admit(&d.message); p.state == unsaved {
				c.move(p, ready, 0)
			}
		}
		if result.Count++; int64(result.Count) == limit {
			break
		}
	}
	result.More = c.dead.count > 0
	return result, nil
}
