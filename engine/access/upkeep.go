package access

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// maxSkippedNumber is how far any caller can make a sequence skip. It can bring its own numbers, even
// times in microseconds, and those of others stay exact in JSON. This is part of the meaning of the log.
const maxSkippedNumber int64 = 1 << 52

// WithUpkeep sets whether the rules of format 8 apply: rights then cover functions, the counters of
// sequences and pending private calls. Call it before the judge is shared. It returns j.
func (j *Judge) WithUpkeep(on bool) *Judge {
	j.upkeep = on
	j.counters = on && j.schema != nil && slices.ContainsFunc(j.schema.Tables, func(t *schema.Table) bool { return len(t.Sequences) > 0 })
	return j
}

// inlineFunctions checks the functions that a caller's own steps evaluate. They can show constants of
// a schema that the caller may not read.
func (j *Judge) inlineFunctions(rq *Request, list []*rights) *program.Abort {
	for _, name := range rq.Program.Functions() {
		if !j.evaluates(list, name) {
			return refuse(Step, rq.Name+" may not evaluate the schema's function "+name+"; it needs a role with functions: ["+name+"]")
		}
	}
	return nil
}

func (j *Judge) evaluates(list []*rights, function string) bool {
	return !j.upkeep || slices.ContainsFunc(list, func(r *rights) bool { return r.evaluates(function) })
}

func (r *rights) evaluates(function string) bool {
	return r.readsAll || slices.Contains(r.functions, All) || slices.Contains(r.functions, function)
}

// AdmitPrivate returns the pass for a private call that a caller has delayed without conditions on rows.
func (j *Judge) AdmitPrivate(who Who) *Pass {
	return &Pass{counters: j.counters && !j.Free(who, 0), rights: j.rightsAt(who, 0)}
}

// boundedGroup begins the sender of a call that runs as the group, but skips no further in sequences
// than the caller that caused it. The ids of the exempt tables follow. No PrivateSender begins like
// this, because its encoded params are never empty.
const boundedGroup = program.BySchema + "\x00\x00"

// GroupSender returns the sender of a call that a procedure delays as the group for a caller.
func (j *Judge) GroupSender(who Who, nowMillis int64) string {
	if !j.upkeep || j.Free(who, nowMillis) {
		return program.BySchema
	}
	stored, list := []byte(boundedGroup), j.rightsAt(who, nowMillis)
	for _, t := range j.schema.Tables {
		if len(t.Sequences) > 0 && gateOf(list, t.Name).writeAll {
			stored = binary.BigEndian.AppendUint32(stored, t.ID)
		}
	}
	return string(stored)
}

// From format 9 on, one of these marks may follow the ids, and then the Actor who has caused the call.
const (
	boundedCause = "\xff\xff\xff\xff"
	freeCause    = "\xff\xff\xff\xfe" // of a user with all rights, so no sequence is bounded
)

// WithCause adds a caller to its GroupSender. Otherwise it could do through a delayed call what it
// must not do at once: end the call of another tenant.
func WithCause(sender string, by Actor) string {
	marked := sender + boundedCause
	if sender == program.BySchema {
		marked = boundedGroup + freeCause
	}
	return string(record.AppendTexts([]byte(marked), by.Name, by.Claims))
}

// CauseOf reverses WithCause.
func CauseOf(stored string) (by Actor, found bool) {
	_, cause, _ := splitGroupSender(stored)
	if cause == "" {
		return Actor{}, false
	}
	d := record.NewStrictDecoder([]byte(cause))
	return Actor{Name: d.Text(), Claims: d.Text()}, true
}

func splitGroupSender(stored string) (exempt []uint32, cause string, bounded bool) {
	rest, bounded := strings.CutPrefix(stored, boundedGroup)
	for ; bounded && len(rest) >= 4; rest = rest[4:] {
		word := rest[:4]
		if word == boundedCause || word == freeCause {
			return exempt, rest[4:], word == boundedCause
		}
		exempt = append(exempt, binary.BigEndian.Uint32([]byte(word)))
	}
	return exempt, "", bounded
}

// GroupPass returns the pass for a stored sender that runs as the group.
func GroupPass(stored string, s *program.Compiled) *Pass {
	ids, _, bounded := splitGroupSender(stored)
	if !bounded {
		return &Pass{}
	}
	exempt := &rights{}
	for _, id := range ids {
		if t := s.TableByID(id); t != nil {
			exempt.write = append(exempt.write, tableRule{name: t.Name})
		}
	}
	return &Pass{counters: true, rights: []*rights{exempt}}
}

// checkNumbers refuses a row that would use up the numbers of others.
func (g *guarded) checkNumbers(t *schema.Table, row, old value.Value) error {
	for _, column := range t.Sequences {
		if n := row.Field(column); !n.IsNull() && (old.IsNull() || !value.Equal(n, old.Field(column))) {
			if err := g.checkSkip(t, column, n.Int(), "leave out the column to get the next number"); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckCounter returns an error for Denied if the caller of a state may not raise a counter to a value.
func CheckCounter(st program.State, t *schema.Table, column int, to int64) error {
	if g, ok := st.(*guarded); ok {
		return g.checkSkip(t, column, to, "import the rows without sequences, which a folder has in sequences.json")
	}
	return nil
}

func (g *guarded) checkSkip(t *schema.Table, column int, to int64, remedy string) error {
	if !g.pass.counters || to <= maxSkippedNumber || gateOf(g.pass.rights, t.Name).writeAll {
		return nil
	}
	if last, err := g.LastNumber(t, column); err != nil || to-1 <= last {
		return err
	}
	return &denied{refuse(Step, fmt.Sprintf("only a caller that may write all rows of %s can make the sequence %s skip beyond %d; %s",
		t.Name, t.Columns[column].Name, maxSkippedNumber, remedy))}
}

// AdmitDisplacing checks that a writer's own steps may forget or replace a pending call. Only those
// who may forget any call can displace a private one. AdmitDelayed checks callers with fewer rights.
func (j *Judge) AdmitDisplacing(who Who, pending *program.Call) *program.Abort {
	at, known := j.schema.Procedure(pending.Procedure)
	if !j.upkeep || !j.table.Restricts(who) || !known || !j.schema.Procs[at].Private ||
		slices.ContainsFunc(j.table.RolesOf(who), func(r string) bool { return r == Admin || r == Operator }) {
		return nil
	}
	return refuse(Step, privateCall)
}

const privateCall = "the delayed call with this id is private; put the step into a procedure"
