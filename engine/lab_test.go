package engine_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

// lab is a group with what its primary and its operators would do, for tests that combine features.
// The caller root is an admin, and worker is a task with the role writer. Every other caller has the role of its own name.
type lab struct {
	*scene
	roles    map[string]string // stored documents by caller
	catalog  uint64            // revision
	attempts int
}

func newLab(t *testing.T, format uint32, document string) *lab {
	l := &lab{scene: newScene(t), roles: map[string]string{}}
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: format}))
	l.log(entry.Encode(&entry.Feed{Origin: l.origin(), TimeMillis: l.millis}))
	l.mustChange(document)
	l.publish()
	return l
}

func orFail[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// log executes an entry, and returns its first reply.
func (l *lab) log(cmd []byte) outcome.Reply {
	l.t.Helper()
	l.index++
	if err := l.machine.Apply(entry.Raw{Index: l.index, Cmd: cmd}); err != nil {
		l.t.Fatal(err)
	}
	return orFail(l.machine.Commit())[0].Replies[0]
}

// propose begins a schema change.
func (l *lab) propose(document string) outcome.Reply {
	l.millis++
	return l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Document: []byte(document)}))
}

// advanceChange takes the next step of the change in progress.
func (l *lab) advanceChange(rows uint64) outcome.Reply {
	c := l.machine.Change()
	if c.Phase == engine.PhaseBuilding {
		return l.log(entry.Encode(&entry.Backfill{Origin: l.origin(), TimeMillis: l.millis, Change: c.ID, Step: c.Step, Rows: rows}))
	}
	l.millis++
	return l.log(entry.Encode(&entry.Finish{Origin: l.origin(), TimeMillis: l.millis, Change: c.ID}))
}

func (l *lab) mustChange(document string) {
	l.t.Helper()
	v := l.propose(document)
	for v.Outcome.Committed && l.machine.Change() != nil {
		v = l.advanceChange(0)
	}
	if !v.Outcome.Committed {
		l.t.Fatalf("the schema was refused: %s\n%s", v.Outcome.Message, document)
	}
}

// grant applies the role of a caller now.
func (l *lab) grant(name, rules string) {
	l.t.Helper()
	r, problems := access.Parse([]byte("role: " + name + "\n" + rules))
	if problems != nil {
		l.t.Fatal(problems)
	}
	l.millis++
	l.roles[name] = access.Stamp(string(orFail(json.Marshal(r))), l.millis)
	l.publish()
}

func (l *lab) revoke(name string) {
	delete(l.roles, name)
	l.publish()
}

func (l *lab) accessTable() []byte {
	t := access.Table{On: true, Callers: []access.Caller{{ID: "t-root", Name: "root", Roles: []string{access.Admin}}}}
	t.Callers = append(t.Callers, access.Caller{ID: "t-" + worker, Name: worker, Roles: []string{access.Writer}})
	for name, document := range l.roles {
		t.Callers, t.Roles = append(t.Callers, access.Caller{ID: "t-" + name, Name: name, Roles: []string{name}}), append(t.Roles, document)
	}
	slices.SortFunc(t.Callers, func(a, b access.Caller) int { return strings.Compare(a.ID, b.ID) })
	slices.Sort(t.Roles)
	return t.Append(nil)
}

func (l *lab) publish() {
	l.catalog++
	l.log(entry.Encode(&entry.Access{Origin: l.origin(), TimeMillis: l.millis, Version: l.catalog, Table: l.accessTable()}))
}

// run executes a program for a caller, or for the group if by is empty.
func (l *lab) run(by string, t program.Typed) outcome.Reply {
	l.t.Helper()
	l.counter++
	who := access.Who{Name: by}
	if by != "" {
		who.Token = tokenOf(by)
	}
	return l.runKeyed(who, fmt.Sprint("k", l.counter), t)
}

func (l *lab) runKeyed(by access.Who, key string, t program.Typed) outcome.Reply {
	l.t.Helper()
	it := entry.Item{ID: entry.ID{Key: key, Caller: by.Name}, Token: by.Token, Fingerprint: t.Fingerprint(), Proc: int32(t.Proc), Source: t.Source, Params: t.Params}
	return l.log(entry.AppendBatch(nil, &entry.Batch{Origin: l.origin(), TimeMillis: l.millis, SchemaVersion: l.machine.Compiled().Version, Items: []entry.Item{it}}))
}

// refusedByRouter stands for a document that never reaches the log.
func refusedByRouter(r *program.Refusal) outcome.Reply {
	return outcome.Reply{Outcome: outcome.Outcome{Code: r.Code, Message: r.Detail}}
}

func (l *lab) send(by, document string) outcome.Reply {
	l.t.Helper()
	t, refusal := program.ParseTransaction([]byte(document), l.machine.Compiled())
	if refusal != nil {
		return refusedByRouter(refusal)
	}
	return l.run(by, t)
}

func (l *lab) must(v outcome.Reply) []byte {
	l.t.Helper()
	if !v.Outcome.Committed {
		l.t.Fatalf("%s at %s: %s", v.Outcome.Code, v.Outcome.Step, v.Outcome.Message)
	}
	return v.Outcome.Result
}

// hold prepares a document as a part; an empty one is a barrier. It returns the attempt.
func (l *lab) hold(by, document string) (string, outcome.Reply) {
	l.attempts++
	p := participant.Prepare{Attempt: fmt.Sprint("a", l.attempts), Token: tokenOf(by), Program: participant.Barrier()}
	if p.ID = (entry.ID{Key: p.Attempt, Caller: by}); document != "" {
		var refusal *program.Refusal
		if p.Program, refusal = program.ParseTransaction([]byte(document), l.machine.Compiled()); refusal != nil {
			return p.Attempt, refusedByRouter(refusal)
		}
	}
	return p.Attempt, l.run("", p.Operation())
}

// conclude runs a document as the only part of a transaction, and returns how that part has ended.
func (l *lab) conclude(by, document string) outcome.Reply {
	l.t.Helper()
	typed, refusal := program.ParseTransaction([]byte(document), l.machine.Compiled())
	if refusal != nil {
		return refusedByRouter(refusal)
	}
	l.attempts++
	name, at := fmt.Sprint("a", l.attempts), l.machine.Position()
	r := coordinator.Record{ID: entry.ID{Key: name, Caller: by}, Attempt: name, Revision: at.Revision, Incarnation: at.Incarnation, Parts: make([]coordinator.Part, 1)}
	v := l.run("", coordinator.Conclude(participant.Prepare{Attempt: name, ID: r.ID, Token: tokenOf(by), Note: r.Encode(), Program: typed}))
	if o := &v.Outcome; o.Committed {
		end := orFail(coordinator.ParseConcluded(o.Result))
		o.Committed, o.Result, o.Code, o.Step, o.Message = end.Result != nil, end.Result, end.Code, end.Step, end.Message
	}
	return v
}

func (l *lab) decide(attempt string, commit bool) {
	l.t.Helper()
	l.must(l.run("", participant.Decide{Attempt: attempt, Commit: commit}.Operation()))
}

// wait lets time pass, and then does all work of the group that is due. Schedules must use every.
func (l *lab) wait(millis int64) {
	l.millis += millis
	l.run("", timer.Tick())
	a := orFail(l.machine.Agenda(l.millis, 100))
	for _, id := range a.Calls {
		l.run("", timer.MakeCall(id))
	}
	for _, s := range a.Schedules {
		if due := (s.LastDueMillis/s.EveryMillis + 1) * s.EveryMillis; s.Unfinished() != nil {
			l.run("", timer.RunSchedule(s.Name, s.LastDueMillis, s.Unfinished().DueMillis))
		} else if due <= l.millis {
			l.run("", timer.RunSchedule(s.Name, s.LastDueMillis, due))
		}
	}
	for _, e := range a.Expiries {
		if e.AtMillis <= l.millis {
			l.run("", timer.Expire(e.Table, 100))
		}
	}
	if op, at, err := l.view().Topics().Due(); err != nil {
		l.t.Fatal(err)
	} else if at != 0 && at <= l.millis {
		l.run("", op)
	}
}

// receive leases some messages.
func (l *lab) receive(ref topic.Ref) ([]topic.Delivery, outcome.Reply) {
	v := l.run("root", topic.Receive(ref, 10, 0))
	var got topic.Received
	if !v.Outcome.Committed || json.Unmarshal(v.Outcome.Result, &got) != nil {
		return nil, v
	}
	return orFail(l.view().Topics().Deliveries(ref, &got)), v
}

// scan returns the rows of a table as readers see them.
func (l *lab) scan(table string) (rows []map[string]any) {
	for _, row := range orFail(l.view().Page(table, engine.PageOptions{Limit: engine.MaxPageRows})).Rows {
		var fields map[string]any
		if err := json.Unmarshal([]byte(show(row, nil)), &fields); err != nil {
			l.t.Fatal(err)
		}
		rows = append(rows, fields)
	}
	return rows
}

// backup returns a copy of the group's disk.
func (l *lab) backup() *vfs.MemFS {
	if err := l.store.Flush(); err != nil {
		l.t.Fatal(err)
	}
	return l.disk.CrashClone(vfs.CrashCloneCfg{})
}

// reopen continues from a backup, and returns the revision that the group had reached.
func (l *lab) reopen(backup *vfs.MemFS) (reached uint64) {
	reached = l.machine.Position().Revision
	if err := l.store.Close(); err != nil {
		l.t.Fatal(err)
	}
	l.disk = backup.CrashClone(vfs.CrashCloneCfg{})
	l.open()
	return reached
}

// restore makes a backup the state of a new group, as package replay does. With sameName, that group
// replaces this one; otherwise it is a fork.
func (l *lab) restore(backup *vfs.MemFS, sameName bool) {
	l.catalog++
	home := engine.Home{Catalog: l.catalog, Access: l.accessTable(), KeyRetentionMillis: 3_600_000, Fork: true}
	if reached := l.reopen(backup); sameName {
		home.Revision = reached + 1_000_000
	}
	l.beginIncarnation(l.machine.Position().Incarnation + 1)
	if err := l.machine.MoveTo(home); err != nil {
		l.t.Fatal(err)
	}
	orFail(l.machine.Commit())
	l.reopen(l.backup())
}

// recoverFrom continues from a copy that lacks the last entries.
func (l *lab) recoverFrom(copy *vfs.MemFS) {
	l.reopen(copy)
	l.beginIncarnation(l.machine.Position().Incarnation + 1)
	l.publish()
}

func (l *lab) beginIncarnation(number uint64) {
	l.log(entry.Encode(&entry.Incarnation{Origin: l.origin(), TimeMillis: l.millis, Number: number}))
}

// said describes a reply in a word.
func said(v outcome.Reply) string {
	if v.Outcome.Committed {
		return "ok"
	}
	return v.Outcome.Code
}
