package dedup

import "lockstep/engine/keyspace"

// DropAll deletes every outcome, for a state that becomes another group. The retention goes on
// knowing the revisions that were just skipped.
func (x *Outcomes) DropAll(b keyspace.Batch) {
	buckets := x.kept.buckets
	if len(buckets) == 0 {
		return
	}
	for i := range buckets {
		x.Drop(b, buckets[i].id)
	}
	// An emptied bucket could pass for one of a Leap, so only the present one and the empty ones before it stay.
	first := len(buckets) - 1
	for first > 0 && buckets[first-1].bytes == 0 {
		first--
	}
	x.kept.buckets = buckets[first:]
	x.kept.current().bytes = 0
}

// CountStored counts the outcomes of a snapshot. It stops soon after it has found most.
func CountStored(r keyspace.Reader, most uint64) (count uint64, err error) {
	loose := r.NewIter([]byte{keyspace.Outcomes}, []byte{keyspace.Outcomes + 1})
	for ok := loose.First(); ok && count < most; ok = loose.Next() {
		count++
	}
	if err := keyspace.Close(loose, loose.Err()); err != nil {
		return 0, err
	}
	packed := r.NewIter([]byte{keyspace.Packed}, []byte{keyspace.Packed + 1})
	for ok := packed.First(); ok && count < most; ok = packed.Next() {
		key := packed.Key()
		if len(key) <= keyspace.PrefixBytes || key[keyspace.PrefixBytes] != packedRecord {
			continue
		}
		if err := unpack(packed.Value(), func(_, _ []byte) { count++ }); err != nil {
			return 0, keyspace.Close(packed, err)
		}
	}
	return count, keyspace.Close(packed, packed.Err())
}
