package overlay

// Growth returns by how much the present item has changed the weight of its rows and entries since a mark.
// weigh gets nil for one that doesn't exist. Growth reads the old values of the entries that counts selects.
func (o *Overlay) Growth(since Mark, counts func(key string) bool, weigh func(key string, stored []byte) int64) (growth int64, err error) {
	seenRows := map[*Slot]bool{}
	for i := since.rows; i < len(o.journal); i++ {
		u := &o.journal[i]
		if !seenRows[u.Slot] {
			seenRows[u.Slot] = true
			growth += weigh(u.Slot.Key, u.Slot.Stored) - weigh(u.Slot.Key, u.OldStored)
		}
	}
	seenEntries := map[*entrySlot]bool{}
	for _, u := range o.entryJournal[since.entries:] {
		if seenEntries[u.at] || !counts(u.at.key) {
			continue
		}
		seenEntries[u.at] = true
		old := u.value
		if !u.known {
			if old, err = o.storedEntry(keyBytesOf(u.at.key)); err != nil {
				return 0, err
			}
		}
		growth += weigh(u.at.key, u.at.value) - weigh(u.at.key, old)
	}
	return growth, nil
}
