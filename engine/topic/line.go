package topic

import "lockstep/engine/record"

// line has the pending messages of one key in a shared consumer. They are linked by their
// successors, and all but the first are blocked.
type line struct {
	tail uint64
	// These are offsets plus one, and 0 if unknown. Only format 7 stores them.
	head     uint64
	searched uint64 // where the last search for the place of a redriven message ended
}

func (l *line) fields(c *record.Codec) {
	record.Numbers(c, &l.tail)
	if l.head != 0 || c.More() { // other records end here
		record.Numbers(c, &l.head, &l.searched)
	}
}

func (c *consumer) lineKey(key string) []byte { return subkey(c.prefix, areaLine, key) }

// lineUp puts a message at the end of its line.
func (c *consumer) lineUp(p *pending, dueMillis int64) {
	key := c.lineKey(p.key)
	var l line
	if c.tx.get(key, &l) {
		last := c.load(l.tail)
		if c.tx.Guards && last.state != blocked {
			l.head = last.offset + 1
		}
		last.successor = p.offset + 1
		c.store(last)
		c.move(p, blocked, dueMillis)
	}
	l.tail = p.offset
	c.tx.put(key, &l)
}

// leaveLine unblocks the successor of a finished message.
func (c *consumer) leaveLine(p *pending) {
	key := c.lineKey(p.key)
	if p.successor == 0 {
		c.tx.delete(key)
		return
	}
	next := c.load(p.successor - 1)
	c.offer(next, next.dueMillis)
	var l line
	if c.tx.Guards && c.tx.expect(c.tx.get(key, &l), key) {
		if l.head = p.successor; l.searched == p.offset+1 {
			l.searched = 0
		}
		c.tx.put(key, &l)
	}
}

// readmit makes a dead message pending again. It goes before the later messages of its key, so the
// order doesn't depend on how far the cursor has come. Only one that was delivered keeps its turn,
// because its worker may still have it. readmit returns false if the budget ends first.
func (c *consumer) readmit(m *Message) bool {
	key := c.lineKey(m.Key)
	l, head := c.lineOf(m.Key)
	if head == nil {
		if p := c.admit(m); p.state == unsaved {
			c.move(p, ready, 0)
		}
		return true
	}
	defer c.tx.put(key, l)
	if l.head = head.offset + 1; head.attempts == 0 && m.Offset < head.offset {
		p := c.newPending(m)
		p.successor, l.head = l.head, m.Offset+1
		c.move(head, blocked, head.dueMillis)
		c.offer(p, m.dueMillis())
		return true
	}
	before := head
	if l.searched != 0 && l.searched <= m.Offset {
		before = c.load(l.searched - 1)
	}
	for before.successor != 0 && before.successor <= m.Offset {
		before = c.load(before.successor - 1)
		if l.searched = before.offset + 1; c.tx.spent() {
			return false
		}
	}
	p := c.newPending(m)
	p.successor, before.successor, l.searched = before.successor, m.Offset+1, m.Offset+1
	if p.successor == 0 {
		l.tail = m.Offset
	}
	c.store(before)
	c.move(p, blocked, m.dueMillis())
	return true
}

// lineOf returns the line of a key and its first message. That is nil if there is no line, or if the
// line has not moved since an older format.
func (c *consumer) lineOf(key string) (*line, *pending) {
	l := new(line)
	if !c.tx.Guards || key == "" || !c.tx.get(c.lineKey(key), l) {
		return nil, nil
	}
	if l.head != 0 {
		return l, c.load(l.head - 1)
	}
	if only := c.load(l.tail); only.state != blocked {
		return l, only
	}
	return nil, nil
}
