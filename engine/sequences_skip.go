package engine

import (
	"encoding/binary"
	"math"
	"slices"

	"lockstep/engine/across/participant"
)

// LostNumbers is how many numbers a sequence skips for each break that may have lost transactions.
// Like revisions, a number then never stands for two things.
const LostNumbers = incarnationSkips

// skipNumbers raises the counters of all sequences. It needs no format, because it is no entry.
func (m *Machine) skipNumbers(count int64) error {
	if count <= 0 || m.compiled == nil {
		return nil
	}
	m.rows.Begin()
	counters, err := m.counters()
	if err != nil {
		return err
	}
	for _, c := range counters {
		last, err := c.last(&m.rows)
		if err != nil {
			return err
		}
		m.rows.SetEntry(c, skipped(last, count))
	}
	for _, p := range m.parts.All() {
		if err := m.skipPreparedNumbers(p, counters, count); err != nil {
			return err
		}
	}
	return nil
}

// skipped returns the stored form of a counter after a skip.
func skipped(last, count int64) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(min(last, math.MaxInt64-count)+count))
}

// counters lists those of the present sequences, even if they have issued nothing, and those that drops keep.
func (m *Machine) counters() (all []counter, err error) {
	for _, t := range m.compiled.Tables {
		for _, column := range t.Sequences {
			all = append(all, counterOf(t.ID, t.Columns[column].ID))
		}
	}
	for _, d := range m.drops.list {
		for _, column := range d.Table.Columns {
			c := counterOf(d.Table.ID, column.ID)
			last, err := c.last(&m.rows)
			if err != nil {
				return nil, err
			}
			if last > 0 && !hasCounter(all, c) {
				all = append(all, c)
			}
		}
	}
	return all, nil
}

func hasCounter(all []counter, key []byte) bool {
	return slices.ContainsFunc(all, func(c counter) bool { return slices.Equal(c, key) })
}

// skipPreparedNumbers raises the counters that a part has set aside, because its commit would take the skip back.
func (m *Machine) skipPreparedNumbers(p *participant.Prepared, counters []counter, count int64) error {
	raised := *p // others may still read the record
	raised.Entries = slices.Clone(p.Entries)
	for i, w := range raised.Entries {
		if !hasCounter(counters, w.Key) {
			continue
		}
		last, err := decodeCounter(w.Value)
		if err != nil {
			return err
		}
		raised.Entries[i].Value = skipped(last, count)
	}
	overlayRecords{&m.executor}.Set(preparedKey(p.Attempt), participant.Encode(&raised))
	m.parts.Put(&raised)
	return nil
}
