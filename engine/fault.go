package engine

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

// Fault describes an entry that this program can't execute because of a bug. All replicas
// that run the same program fail at the same entry, so there is no correct result to
// continue with. The replica halts before the entry and stores it and all later ones, in
// order, without executing them. It continues when a program without the bug runs, or
// when an operator has the transaction skipped (entry.Skip).
//
// Fault and stored entries are kept outside of the replicated state and its digests.
type Fault struct {
	Index    uint64   `json:"index"`            // of the entry
	Item     uint64   `json:"item,omitempty"`   // the transaction within the entry, counted from 1; 0: none
	ID       string   `json:"id,omitempty"`     // of the transaction
	Revision uint64   `json:"revision"`         // that the transaction would have had
	Reason   string   `json:"reason"`           // text of the panic
	Passed   []uint64 `json:"passed,omitempty"` // transactions of the entry that the operator skips
	Why      string   `json:"why,omitempty"`    // the operator's reason for the last of these
}

// FaultError reports that executing an entry revealed a bug in this program. The Machine
// may have executed half of the entry, so it must neither be used nor committed
// afterwards.
type FaultError struct{ Fault }

func (e *FaultError) Error() string {
	return fmt.Sprintf("%v: entry %d, transaction %d (%s): %s", ErrInternal, e.Index, e.Item, e.ID, e.Reason)
}

// Unwrap returns ErrInternal.
func (e *FaultError) Unwrap() error { return ErrInternal }

// codeSkipped is the code of a transaction that an operator had skipped.
const codeSkipped = "skipped"

// maxFaultReason limits the stored text of a panic, in bytes.
const maxFaultReason = 500

// Postponed entries are stored in the order of the log.
func faultKey() []byte { return []byte{keyspace.Applied, 'x'} }

func postponedKey(index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyspace.Applied, 'y'}, index)
}

// faultOf makes a FaultError of a panic.
func (m *Machine) faultOf(index uint64, reason any) error {
	f := Fault{Index: index, Item: uint64(m.item), Revision: m.revision, Reason: fmt.Sprint(reason)}
	if len(f.Reason) > maxFaultReason {
		f.Reason = f.Reason[:maxFaultReason]
	}
	if m.item > 0 {
		f.ID = m.items[m.item-1].ID.String()
	}
	if m.fault != nil && m.fault.Index == index {
		f.Passed, f.Why = m.fault.Passed, m.fault.Why
	}
	return &FaultError{f}
}

// Fault returns the fault at which the replica has halted, nil if it has not.
func (m *Machine) Fault() *Fault { return m.fault }

// Halt halts the replica at a fault. The faulty entry must have been postponed.
func (m *Machine) Halt(f *Fault) {
	text, _ := json.Marshal(f) // this struct can always be marshalled
	m.fault, m.dirty = f, true
	m.batch.Set(faultKey(), text)
}

// Postpone stores an entry without executing it.
func (m *Machine) Postpone(raw entry.Raw) {
	m.index, m.dirty = raw.Index, true
	m.batch.Set(postponedKey(raw.Index), raw.Cmd)
	m.written += len(raw.Cmd)
}

// AcceptSkip handles a Skip entry that names the fault at which the replica has halted:
// the next Resume skips the transaction. For every other entry it returns false and does
// nothing.
func (m *Machine) AcceptSkip(raw entry.Raw) bool {
	if m.fault == nil || entry.KindOf(raw.Cmd) != entry.KindSkip {
		return false
	}
	var r entry.Reader
	if _, err := r.Reset(raw.Cmd); err != nil {
		return false
	}
	s, err := r.Skip()
	if err != nil || s.Index != m.fault.Index || s.Item != m.fault.Item {
		return false
	}
	m.index = raw.Index
	f := *m.fault
	f.Passed, f.Why = append(slices.Clone(f.Passed), s.Item), s.Reason
	m.Halt(&f)
	m.acknowledge(s.Origin)
	return true
}

// Resume executes the first postponed entry, if there is one. Commit the result before
// calling it again. Like Apply, it may return a FaultError.
func (m *Machine) Resume() (did bool, err error) {
	it := m.store.NewIter(postponedKey(0), []byte{keyspace.Applied, 'y' + 1})
	if !it.First() {
		return false, keyspace.Close(it, it.Err())
	}
	raw := entry.Raw{Index: binary.BigEndian.Uint64(it.Key()[2:]), Cmd: slices.Clone(it.Value())}
	if err := keyspace.Close(it, it.Err()); err != nil {
		return false, err
	}
	defer func() {
		if r := recover(); r != nil {
			err = m.faultOf(raw.Index, r)
		}
	}()
	m.dirty = true
	if !m.fault.skips(0) {
		if err := m.applyCommand(raw); err != nil {
			return false, fmt.Errorf("apply entry %d: %w", raw.Index, err)
		}
	}
	if m.fault != nil {
		m.fault = nil
		m.batch.Delete(faultKey())
	}
	m.batch.Delete(postponedKey(raw.Index))
	return true, nil
}

// skips reports whether an operator had a transaction skipped; 0 stands for the whole entry. f may be nil.
func (f *Fault) skips(item int) bool { return f != nil && slices.Contains(f.Passed, uint64(item)) }

// skip records the outcome of a transaction that an operator had skipped.
func (m *Machine) skip(it *entry.Item, prog *program.Program) (outcome.Reply, error) {
	m.rows.Begin()
	m.emitted.Reset()
	if s := m.subjects.of(prog); s != nil && s.skipped != nil {
		if err := s.skipped(m); err != nil {
			return outcome.Reply{}, err
		}
	}
	o := outcome.Outcome{
		ID: it.ID, Fingerprint: it.Fingerprint, Revision: m.revision, TimeMillis: m.nowMillis,
		Code: codeSkipped, Message: "an operator had it passed over: " + m.fault.Why,
	}
	o.Sender = m.access.senderOf(it)
	m.record(&o)
	return outcome.Reply{Kind: outcome.Executed, Outcome: o}, nil
}

// applySkip ignores a Skip on a replica that has not halted at its fault.
func (m *Machine) applySkip() error {
	s, err := m.reader.Skip()
	if err != nil {
		return err
	}
	m.acknowledge(s.Origin)
	return nil
}

// loadFault returns nil if the replica has not halted.
func loadFault(r keyspace.Reader) (*Fault, error) {
	raw, ok, err := r.Get(faultKey(), nil)
	if err != nil || !ok {
		return nil, err
	}
	f := &Fault{}
	if err := json.Unmarshal(raw, f); err != nil {
		return nil, fmt.Errorf("%w: the fault at which it has halted: %w", keyspace.ErrCorrupt, err)
	}
	return f, nil
}
