package topic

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
	d := &deadCopy{message: m.named()}
	if c.DeadLetters != "" {
		letter := d.message
		letter.DelayMillis = 0
		letter.Dead = &Dead{Topic: c.log.Name, Consumer: c.name, Offset: m.Offset, Attempts: attempts, Reason: reason}
		// The schema may have changed since the consumer's settings were checked.
		if l, err := c.tx.log(c.DeadLetters); err == nil && l.Value.Accepts(c.log.Value) && l.write([]Message{letter}) == nil {
			d.letterTopic, d.letterOffset = l.ID, l.next-1
		} else {
			c.lastError = "topic " + c.DeadLetters + " is full, has another type or was dropped, so the consumer keeps a dead message until a redrive: " + reason
		}
	}
	c.dead.add(place{offset: m.Offset}, d)
	c.countDead(d.message.size())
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
	if d, ok := c.findDead(letter.Dead.Offset); ok && d.letterTopic == l.ID && d.letterOffset == letter.Offset {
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
