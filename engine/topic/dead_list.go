package topic

import "bytes"

// DeadMessage is a message that a consumer has given up. Its Dead says why, unless it died before
// format 7. Then DeadRevision is 0 too.
type DeadMessage struct {
	Message
	DeadRevision uint64
}

// DeadMessages returns up to limit of a consumer's dead messages, from an offset on.
// more reports whether further ones follow.
func (r *Reader) DeadMessages(ref Ref, offset uint64, limit int) (found []DeadMessage, more bool, err error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	if err != nil || c.dead.count == 0 {
		return nil, false, tx.end(err)
	}
	stored, _ := c.log.storedOffset(offset)
	size := 0
	tx.scan(c.dead.prefix, c.dead.key(place{offset: max(stored, c.dead.head.offset)}), func(key, raw []byte) bool {
		var d deadCopy
		if more = len(found) == limit || size >= maxReceiveBytes; more || !tx.expect(decode(bytes.Clone(raw), &d), key) {
			return false
		}
		m := c.log.shown(d.message)
		m.Dead = c.obituary(&d)
		found, size = append(found, DeadMessage{m, d.revision}), size+len(raw)
		return true
	})
	return found, more, tx.err
}

// CountDead returns how many of a consumer's receipts belong to messages that are dead.
func (r *Reader) CountDead(ref Ref, receipts []string) (n int, err error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	if err != nil {
		return 0, tx.end(err)
	}
	for _, text := range receipts {
		if rc, _ := parseReceipt(text); c.died(rc) {
			n++
		}
	}
	return n, tx.err
}
