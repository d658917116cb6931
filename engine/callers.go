package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// callers is the group's access table: who may do what, as the group's own log says.
type callers struct {
	version uint64        // revision of the catalog that the table was read at; 0: there was none in the log
	print   uint64        // hash of the encoded table
	table   *access.Table // nil: the log has had none
	judge   *access.Judge // checks requests against the table and the present schema; built on demand
	byStamp bool          // tokens expire by the timestamps of entries instead of tx.now: see tick
}

// applyAccess replaces the group's access table by a newer one from the catalog. From
// this entry on, a revoked token is rejected on every replica. A table older than the
// present one is ignored.
func (m *Machine) applyAccess() error {
	a, err := m.reader.Access()
	if err != nil {
		return err
	}
	m.advance(a.TimeMillis)
	o := outcome.Outcome{Revision: m.revision, TimeMillis: m.nowMillis}
	if a.Version > m.access.version {
		record := append(binary.BigEndian.AppendUint64(nil, a.Version), a.Table...)
		if err := m.access.decode(record); errors.Is(err, access.ErrLater) {
			return err // a replica that skipped the table would judge differently from the others
		} else if err != nil {
			// All replicas skip it, as they do with a corrupt entry. Its proposer tries
			// again.
			return errors.Join(entry.ErrCorrupt, err)
		}
		m.batch.Set(accessKey(), record)
		o.Committed = true
	}
	if m.awaited(a.Origin) {
		m.applied = append(m.applied, Applied{Sequence: a.Sequence, Verdicts: []outcome.Verdict{{Kind: outcome.Executed, Outcome: o}}})
	}
	return nil
}

// decode reads a record, which has the version and the table. It changes nothing if the
// record is invalid.
func (c *callers) decode(record []byte) error {
	if len(record) < 8 {
		return errState
	}
	table, err := access.Decode(record[8:])
	if err != nil {
		return err
	}
	*c = callers{version: binary.BigEndian.Uint64(record), print: AccessPrint(record[8:]), table: table, byStamp: c.byStamp}
	return nil
}

// AccessPrint returns a hash that identifies an encoded access table.
func AccessPrint(table []byte) uint64 {
	d := sha256.Sum256(table)
	return binary.BigEndian.Uint64(d[:])
}

func (m *Machine) loadAccess() error {
	record, ok, err := m.store.Get(accessKey(), nil)
	if err == nil && ok {
		err = m.access.decode(record)
	}
	if err != nil {
		return fmt.Errorf("who may do what: %w", err)
	}
	return nil
}

// prepareJudge builds the judge for the present schema, if necessary, before several
// executors use it concurrently.
func (c *callers) prepareJudge(s *program.Compiled, env *lang.Env) {
	if c.table != nil && (c.judge == nil || !c.judge.For(s)) {
		c.judge = access.NewJudge(c.table, s, env)
	}
}

// caller returns the caller of an item as expressions see it.
func (c *callers) caller(it *entry.Item) value.Value {
	var roles []string
	if c.table != nil {
		roles = c.table.HeldRoles(access.Who{Name: it.ID.Caller, Token: it.Token})
	}
	return program.Caller(strings.Clone(it.ID.Caller), roles)
}

// runFor runs the program of the present item with the caller's permissions. A forbidden
// step aborts the item like any other failing step.
func (e *executor) runFor(it *entry.Item, prog *program.Program, nowMillis int64) (value.Value, *program.Abort, error) {
	if prog.UsesTimers {
		who, judge := access.Who{Name: it.ID.Caller, Token: it.Token}, e.callers.judge
		e.asker = asker{Who: who, restricted: judge != nil && !judge.Free(who, nowMillis), inline: prog.Name == "", nowMillis: nowMillis}
	}
	if e.callers.judge == nil || prog.Operation != nil && prog.Operation.Own {
		result, abort, err := e.run(it, prog, e)
		e.nameValues(abort, it, prog, nowMillis)
		return result, abort, err
	}
	pass, abort := e.callers.judge.Admit(&access.Request{
		Who: access.Who{Name: it.ID.Caller, Token: it.Token}, NowMillis: nowMillis,
		Program: prog, Inline: prog.Name == "", Params: e.frame.Slots[0], Meter: &e.meter,
	})
	if abort != nil {
		return value.Value{}, abort, nil
	}
	result, abort, err := e.run(it, prog, pass.Over(e))
	if refused := access.Denied(err); refused != nil {
		return value.Value{}, refused, nil
	}
	e.nameValues(abort, it, prog, nowMillis)
	return result, abort, err
}

// nameValues adds rejected values to an abort if the caller may see them. The caller's own steps
// read only visible rows, but a procedure may read others.
func (e *executor) nameValues(abort *program.Abort, it *entry.Item, prog *program.Program, nowMillis int64) {
	if abort == nil {
		return
	}
	judge, who := e.callers.judge, access.Who{Name: it.ID.Caller, Token: it.Token}
	prog.NameValues(abort, func(table string) bool {
		return judge == nil || prog.Name == "" || judge.SeesAll(who, nowMillis, table)
	})
}
