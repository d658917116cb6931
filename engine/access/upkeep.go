package access

import (
	"fmt"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// maxSkippedNumber is how far a caller with conditions on rows can make a sequence skip. It can bring
// its own numbers, and the others' still fit into 32 bits. This is part of the meaning of the log.
const maxSkippedNumber = 1_000_000_000

// WithUpkeep sets whether the rules of format 8 apply: rights then cover functions, the counters of
// sequences and pending private calls. Call it before the judge is shared. It returns j.
func (j *Judge) WithUpkeep(on bool) *Judge {
	j.upkeep = on
	return j
}

// inlineFunctions checks the functions that a caller's own steps evaluate. They can show constants of
// a schema that the caller may not read.
func (j *Judge) inlineFunctions(rq *Request, list []*rights) *program.Abort {
	for _, name := range rq.Program.Functions() {
		if j.upkeep && !slices.ContainsFunc(list, func(r *rights) bool { return r.evaluates(name) }) {
			return refuse(Step, rq.Name+" may not evaluate the schema's function "+name+"; it needs a role with functions: ["+name+"]")
		}
	}
	return nil
}

func (r *rights) evaluates(function string) bool {
	return r.readsAll || slices.Contains(r.functions, All) || slices.Contains(r.functions, function)
}

// sharesCounters reports whether the sequences of a table also number rows that the caller may not write.
func (g *guarded) sharesCounters(t *schema.Table) bool {
	may := g.pass.gates[t.Name]
	return g.pass.upkeep && may != nil && !may.writeAll
}

// checkNumbers refuses a row that would use up the numbers of others.
func (g *guarded) checkNumbers(t *schema.Table, row, old value.Value) (*program.Abort, error) {
	for _, column := range t.Sequences {
		n := row.Field(column)
		if n.IsNull() || n.Int() <= maxSkippedNumber || !g.sharesCounters(t) || !old.IsNull() && value.Equal(n, old.Field(column)) {
			continue
		}
		last, err := g.LastNumber(t, column)
		if err != nil {
			return nil, err
		}
		if n.Int()-1 > last {
			return refuse(Step, fmt.Sprintf("only a caller that may write all rows of %s can make its sequence skip beyond %d; leave out %s to get the next number",
				t.Name, maxSkippedNumber, t.Columns[column].Name)), nil
		}
	}
	return nil, nil
}

// CheckCounter returns an error for Denied if the caller of a state may not raise a counter to a value.
func CheckCounter(st program.State, t *schema.Table, column int, to int64) error {
	g, ok := st.(*guarded)
	if !ok || !g.sharesCounters(t) {
		return nil
	}
	if last, err := g.LastNumber(t, column); err != nil || to <= last {
		return err
	}
	return &denied{refuse(Step, "only a caller that may write all rows of "+t.Name+" can set its counters; import the rows without sequences, which a folder has in sequences.json")}
}

// AdmitDisplacing checks that a writer's own steps may forget or replace a pending call. Only those
// who may forget any call can displace a private one. AdmitDelayed checks callers with fewer rights.
func (j *Judge) AdmitDisplacing(who Who, pending *program.Call) *program.Abort {
	at, known := j.schema.Procedure(pending.Procedure)
	if !j.upkeep || !j.table.On || !known || !j.schema.Procs[at].Private ||
		slices.ContainsFunc(j.table.RolesOf(who), func(r string) bool { return r == Admin || r == Operator }) {
		return nil
	}
	return refuse(Step, privateCall)
}

const privateCall = "the delayed call with this id is private; put the step into a procedure"
