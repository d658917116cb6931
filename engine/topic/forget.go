package topic

import "lockstep/engine/record"

// ForgetMessages deletes all messages, dead ones too, and their ids, for a state that becomes another
// group. Consumers keep their settings, and have nothing to do. Offsets go on. drop deletes all
// records with a prefix, because a topic may have millions.
func ForgetMessages(s record.Store, env Env, drop func(prefix []byte)) error {
	_, err := update(s, env, func(tx *txn) error {
		for _, t := range tx.declared() {
			l := tx.open(t)
			l.forgetMessages()
			drop(l.messages)
			for _, kind := range []byte{keyID, keyIDsByAge, keyGarbage, keyArea} {
				drop(subkey(l.state, kind, ""))
			}
		}
		return nil
	})
	return err
}

// forgetMessages makes the records of a topic and its consumers say that it is empty.
func (l *log) forgetMessages() {
	if l.first < l.next {
		l.trimmedRevision = l.message(l.next - 1).Revision
	}
	l.first, l.bytes, l.deadBytes = l.next, 0, 0
	l.ids, l.garbage = queue{}, queue{}
	for _, c := range l.consumers() {
		c.progress = progress{area: c.area, cursor: l.next}
		c.dead, c.deadBytes, c.lastError = queue{}, 0, ""
	}
}

// CountIDs counts the ids that senders have given to messages, up to most.
func (r *Reader) CountIDs(most uint64) (count uint64, err error) {
	tx := r.begin()
	for _, t := range tx.declared() {
		prefix := subkey(tx.open(t).state, keyID, "")
		tx.scan(prefix, prefix, func(_, _ []byte) bool {
			count = min(count+1, most)
			return count < most
		})
	}
	return count, tx.err
}
