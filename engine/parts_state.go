package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/dedup"
	"lockstep/engine/keyspace"
	"lockstep/engine/record"
)

func claimsKey() []byte                 { return []byte{keyspace.Parts, 'c'} }
func preparedKey(attempt string) []byte { return append([]byte{keyspace.Parts, 'p'}, attempt...) }
func receiptsPrefix() []byte            { return []byte{keyspace.Parts, 'r'} }

// receiptKey puts a receipt into a bucket of outcomes, with which it is dropped.
func receiptKey(bucket uint32, attempt string) []byte {
	return append(binary.BigEndian.AppendUint32(receiptsPrefix(), bucket), attempt...)
}

func findReceipt(records record.Source, kept *dedup.Retention, attempt string) (r participant.Receipt, found bool, err error) {
	for bucket := range kept.Buckets() {
		raw, err := records.Get(receiptKey(bucket, attempt))
		if err != nil {
			return r, false, err
		}
		if raw != nil {
			err = participant.Decode(raw, &r)
			return r, err == nil, err
		}
	}
	return r, false, nil
}

func loadPrepared(r keyspace.Reader) (all []*participant.Prepared, err error) {
	scanErr := viewRecords{r}.Scan(preparedKey(""), preparedKey(""), func(_, record []byte) bool {
		p := &participant.Prepared{Bytes: len(record)}
		all, err = append(all, p), participant.Decode(bytes.Clone(record), p)
		return err == nil
	})
	return all, errors.Join(err, scanErr)
}

func (p *partState) load(r keyspace.Reader) error {
	all, err := loadPrepared(r)
	if err != nil {
		return err
	}
	for _, prepared := range all {
		p.Put(prepared)
	}
	raw, ok, err := r.Get(claimsKey(), nil)
	if !ok {
		return err
	}
	return participant.Decode(raw, &p.Claims)
}

// fill adds the claims to a commit. The other records are in the overlay.
func (p *partState) fill(b keyspace.Batch) {
	if p.Claims.Changed {
		p.Claims.Changed = false
		keyspace.Put(b, claimsKey(), participant.Encode(&p.Claims), !p.Claims.Empty())
	}
}

// discardParts forgets all prepared parts and receipts. A commit must follow before the next entry.
func (m *Machine) discardParts() error {
	for _, p := range m.parts.All() {
		if err := m.release(p); err != nil {
			return err
		}
	}
	m.parts.Set = participant.Set{}
	m.rows.DropEntries(m.batch, []byte{keyspace.Parts})
	return nil
}

// Prepared returns the attempts that wait for their decision.
func (v *View) Prepared() ([]*participant.Prepared, error) { return loadPrepared(v.reader) }

// Receipt returns how an attempt ended in this group.
func (v *View) Receipt(attempt string) (r participant.Receipt, found bool, err error) {
	return findReceipt(v.Records(), &v.retention, attempt)
}

// ReceiptsSince returns the revision from which no receipt has expired.
func (v *View) ReceiptsSince() uint64 { return v.retention.Earliest() }

// Receipts visits all receipts until visit returns false.
func (v *View) Receipts(visit func(participant.Receipt) bool) (err error) {
	scanErr := v.Records().Scan(receiptsPrefix(), receiptsPrefix(), func(_, record []byte) bool {
		var r participant.Receipt
		err = participant.Decode(bytes.Clone(record), &r)
		return err == nil && visit(r)
	})
	return errors.Join(err, scanErr)
}

// Marked names the tables and rows that one of the view's attempts has marked, such as
// accounts and accounts["alice"]. It checks no rights.
func (v *View) Marked(p *participant.Prepared) (tables, rows []string) {
	for _, mark := range p.Marks {
		if mark.Kind != participant.OnTable && mark.Kind != participant.OnRow {
			continue
		}
		t := v.compiled.TableByID(keyspace.NumberOf(mark.Key))
		if tables = append(tables, t.Name); mark.Kind == participant.OnTable {
			continue
		}
		if tuple, err := t.DecodeKey([]byte(mark.Key[keyspace.PrefixBytes:])); err == nil {
			rows = append(rows, t.Name+keyText(tuple))
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables), slices.Compact(rows)
}

// AllPrepared returns the attempts with prepared parts, oldest first. They never change.
func (m *Machine) AllPrepared() []*participant.Prepared { return m.parts.All() }

// Prepared returns the prepared parts of an attempt, or nil.
func (m *Machine) Prepared(attempt string) *participant.Prepared { return m.parts.Find(attempt) }
