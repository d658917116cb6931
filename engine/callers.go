package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// callers is the group's access table: who may do what, as the group's own log says.
type callers struct {
	version uint64        // revision of the catalog that the table was read at; 0: there was none in the log
	print   uint64        // hash of the encoded table
	table   *access.Table // nil: the log has had none
	judge   *access.Judge // checks requests against the table and the present schema; built on demand
	format  uint32        // of the group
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
		m.batch.Set(keyspace.AccessKey(), record)
		o.Committed = true
	}
	m.answer(a.Origin, o)
	return nil
}

// decode reads a record, which has the version and the table. It changes nothing if the
// record is invalid.
func (c *callers) decode(record []byte) error {
	if len(record) < 8 {
		return keyspace.ErrCorrupt
	}
	table, err := access.Decode(record[8:])
	if err != nil {
		return err
	}
	*c = callers{version: binary.BigEndian.Uint64(record), print: AccessPrint(record[8:]), table: table, format: c.format}
	return nil
}

// AccessPrint returns a hash that identifies an encoded access table.
func AccessPrint(table []byte) uint64 {
	d := sha256.Sum256(table)
	return binary.BigEndian.Uint64(d[:])
}

func (c *callers) load(r keyspace.Reader) error {
	record, ok, err := r.Get(keyspace.AccessKey(), nil)
	if err == nil && ok {
		err = c.decode(record)
	}
	if err != nil {
		return fmt.Errorf("read the access table: %w", err)
	}
	return nil
}

// prepareJudge builds the judge for the present schema, if necessary, before several
// executors use it concurrently.
func (c *callers) prepareJudge(s *program.Compiled, env *lang.Env) {
	if c.table != nil && (c.judge == nil || !c.judge.For(s)) {
		c.judge = access.NewJudge(c.table, s, env, c.guards()).WithUpkeep(c.format >= FormatUpkeep)
	}
}

// guards reports whether the group has the format with the guards that all features share.
func (c *callers) guards() bool { return c.format >= FormatGuards }

// asker is the caller whose rights a program runs with. The zero value is the group, which may do everything.
type asker struct {
	access.Who
	judge     *access.Judge // nil: the log has had no access table
	nowMillis int64         // by which tokens expire
	inline    bool          // the program's steps are the caller's own
	asGroup   string        // the sender of a delayed call that runs as the group; the calls that it delays inherit it

	// within is judged instead of a delayed private call, under schema: see access.PrivateSender.
	within *program.Call
	schema *program.Compiled
}

// askerOf returns the caller of an item.
func (c *callers) askerOf(it *entry.Item, nowMillis int64) asker {
	return asker{Who: access.Who{Name: it.ID.Caller, Token: it.Token}, judge: c.judge, nowMillis: nowMillis}
}

// value returns the caller as expressions see it.
func (a asker) value() value.Value {
	if a.judge == nil {
		return a.Value(nil)
	}
	return a.judge.Caller(a.Who)
}

func (a *asker) admit(prog *program.Program, params value.Value, meter *lang.Meter, lookups *access.Lookups) (*access.Pass, *program.Abort) {
	if a.within != nil {
		if a.within.Procedure == "" {
			return a.judge.AdmitPrivate(a.Who), nil
		}
		var abort *program.Abort
		if prog, params, abort = a.schema.Bind(a.within); abort != nil {
			abort.Message = "the call has its caller's rights for " + a.within.Procedure + ", but " + abort.Message
			return nil, abort
		}
	}
	return a.judge.Admit(&access.Request{Who: a.Who, NowMillis: a.nowMillis, Program: prog, Inline: prog.Name == "", Params: params, Meter: meter, Lookups: lookups})
}

// askerOfCall returns the sender of a delayed call. Its rights don't expire.
func askerOfCall(s *access.Senders, call *program.Call, c *program.Compiled) (asker, error) {
	sender, within, err := access.SplitSender(call.Sender)
	if err != nil {
		return asker{}, err
	}
	if within != nil {
		within.Revision = call.Revision
	}
	who, judge, err := s.Judge(sender, c)
	return asker{Who: who, judge: judge, within: within, schema: c}, err
}

// runFor runs the program of the present item with its caller's rights.
func (e *executor) runFor(it *entry.Item, prog *program.Program, nowMillis int64) (value.Value, *program.Abort, error) {
	return e.observed(it.ID, prog, func() (value.Value, *program.Abort, error) {
		return e.runAs(e.callers.askerOf(it, nowMillis), it, prog)
	})
}

// runAs is the gate for every program that a caller causes: directly, as a part, in a run over a
// table, or later. A forbidden step aborts the item like any other failing step.
func (e *executor) runAs(by asker, it *entry.Item, prog *program.Program) (value.Value, *program.Abort, error) {
	if prog.UsesTimers {
		e.asker, e.asker.inline = by, prog.Name == ""
	}
	rows := program.State(e)
	if by.judge != nil {
		e.lookups.Rows, e.began = e, e.rows.Mark()
		pass, abort := by.admit(prog, e.frame.Slots[0], &e.meter, &e.lookups)
		if err := e.lookups.Err(); abort != nil || err != nil {
			return value.Value{}, abort, err
		}
		rows = pass.Over(e)
	}
	result, abort, err := e.run(it, prog, rows)
	if failed := e.lookups.Err(); failed != nil {
		return value.Value{}, nil, failed
	}
	if refused := access.Denied(err); refused != nil {
		return value.Value{}, refused, nil
	}
	if abort != nil {
		prog.NameValues(abort, func(table string) bool {
			return by.judge == nil || by.judge.SeesAll(by.Who, by.nowMillis, table)
		})
	}
	return result, abort, err
}

// Lookup implements access.Rows. It neither meets nor leaves a mark, so no prepared part keeps a membership from ending.
// It ignores the program's own writes. Otherwise the order of a cascade's rows could decide whether it is permitted.
func (e *executor) Lookup(t *schema.Table, key []byte) (value.Value, error) {
	s, err := e.rows.Row(t, key)
	if err != nil {
		return value.Value{}, err
	}
	if row := e.rows.RowAt(s, e.began); !e.expired(t, row) {
		return row, nil
	}
	return value.Value{}, nil
}

// Enter returns the state of a procedure that a caller's own steps call.
func (e *executor) Enter(*program.Program, value.Value) (program.State, *program.Abort) {
	return calledInline{e}, nil
}

// calledInline treats the timers of a procedure as if the caller had called it directly.
type calledInline struct{ *executor }

func (c calledInline) Later(call *program.Call) (*program.Abort, error) {
	c.asker.inline = false
	defer func() { c.asker.inline = true }()
	return c.executor.Later(call)
}

func (c calledInline) Forget(id string, shared bool) (bool, *program.Abort, error) {
	c.asker.inline = false
	defer func() { c.asker.inline = true }()
	return c.executor.Forget(id, shared)
}

// senderOf returns what an outcome records about the sender of an item.
func (c *callers) senderOf(it *entry.Item) outcome.Sender {
	if !c.guards() || it.ID.Caller == "" {
		return outcome.Sender{}
	}
	_, session := access.SplitTokenID(it.Token)
	return outcome.Sender{Known: true, Role: strings.Clone(session.Role), Claims: c.claimsOf(it)}
}

// claimsOf returns the digest of claims that is recorded with the ids of an item.
func (c *callers) claimsOf(it *entry.Item) string {
	if c.format < FormatTenants {
		return ""
	}
	return access.Who{Token: it.Token}.User().ClaimsDigest()
}

// restricts reports whether a caller has fewer rights than a writer.
func (c *callers) restricts(who access.Who, nowMillis int64) bool {
	return c.judge != nil && !c.judge.Free(who, nowMillis)
}
