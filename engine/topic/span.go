package topic

import "lockstep/engine/record"

// Most messages are leased once, together with their neighbours, and acknowledged together. Records
// for each of them would be the largest cost of a consumer. So from format 7 on, a shared consumer
// stores consecutive new messages without keys as a span: the pending record of the first one, which
// also stands for its followers.
//
// A span is always leased. Only ack and extend work on whole spans. All other code finds single
// messages, because find first cuts its message out of the span.

// maxSpan limits the messages of a span, and so the size of its record.
const maxSpan = 128

// sizes has the sizes of a span's followers.
type sizes []int

func (s *sizes) fields(c *record.Codec) {
	record.List(c, (*[]int)(s), func(size *int, c *record.Codec) { record.Numbers(c, size) })
}

// count returns the number of messages that a record stands for.
func (p *pending) count() int { return 1 + len(p.followers) }

// end returns the offset after those messages.
func (p *pending) end() uint64 { return p.offset + uint64(p.count()) }

// spanKey is where a span's first offset is stored. It sorts by the last one, so a short scan finds
// the span of any follower.
func (c *consumer) spanKey(last uint64) []byte { return numbered(subkey(c.prefix, areaSpan, ""), last) }

// noteSpan accounts for the followers of a record that is stored.
func (c *consumer) noteSpan(p *pending) {
	if len(p.followers) > 0 {
		c.followers += uint64(len(p.followers))
		c.tx.put(c.spanKey(p.end()-1), new(number(p.offset)))
	}
}

// forgetSpan undoes noteSpan.
func (c *consumer) forgetSpan(p *pending) {
	if len(p.followers) > 0 {
		c.followers -= uint64(len(p.followers))
		c.tx.delete(c.spanKey(p.end() - 1))
	}
}

// findSpan returns a record that begins at an offset and stands for at most n messages.
func (c *consumer) findSpan(offset uint64, n int) (*pending, bool) {
	p := &pending{offset: offset}
	if !c.tx.get(c.pending.key(place{offset: offset}), p) {
		around := c.spanAround(offset)
		if around == nil {
			return p, false
		}
		p = c.cut(around, int(offset-around.offset))
	}
	if p.count() > n {
		c.cut(p, n)
	}
	return p, true
}

// spanAround returns the span in which a message is a follower; nil if there is none.
func (c *consumer) spanAround(offset uint64) *pending {
	if c.followers == 0 || offset >= c.cursor {
		return nil
	}
	// A scan without an end would pass over the deleted keys of all later spans. Only a prefix can
	// end it, so each scan covers the keys that differ in their last byte. Two of them are enough.
	first, found := number(offset), false
	for last := offset; !found && last < offset+maxSpan; last = (last | 0xff) + 1 {
		from := c.spanKey(last)
		c.tx.scan(from[:len(from)-1], from, func(key, raw []byte) bool {
			found = c.tx.expect(decode(raw, &first), key)
			return false
		})
	}
	p := &pending{offset: uint64(first)}
	if p.offset >= offset || !c.tx.expect(c.tx.get(c.pending.key(place{offset: p.offset}), p) && offset < p.end(), c.prefix) {
		return nil
	}
	return p
}

// cut leaves n messages to a span, and returns the record of the rest. A Reader stores neither.
func (c *consumer) cut(p *pending, n int) *pending {
	whole, rest := *p, *p
	rest.offset, rest.size, rest.followers = p.offset+uint64(n), p.followers[n-1], p.followers[n:]
	p.followers, p.wasCut = p.followers[:n-1], true
	if c.tx.store != nil {
		c.forgetSpan(&whole)
		c.store(p)
		c.noteSpan(p)
		c.saveLeased(&rest, p.dueMillis)
	}
	return &rest
}

// saveLeased stores a new record, which may be a span.
func (c *consumer) saveLeased(p *pending, dueMillis int64) {
	p.state = unsaved
	c.move(p, leased, dueMillis)
	c.noteSpan(p)
}

// maySpan reports whether a message that is about to be leased may be part of a span.
func (c *consumer) maySpan(p *pending) bool {
	return c.tx.Guards && c.Mode == Shared && p.state == unsaved && p.key == ""
}

// addToSpan leases a message as part of the batch's last span, or begins another one.
func (b *batch) addToSpan(p *pending) {
	if s := b.span; s != nil && s.end() == p.offset && s.count() < maxSpan {
		s.followers = append(s.followers, p.size)
		return
	}
	b.saveSpan()
	b.span = p
}

func (b *batch) saveSpan() {
	if b.span != nil {
		b.c.saveLeased(b.span, b.dueMillis())
		b.span = nil
	}
}
