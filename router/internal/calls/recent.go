package calls

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/client"
)

const (
	// maxRecent limits a list of calls. It has at most maxAlike with the same name and code, so that a
	// frequent abort doesn't push out a rare one.
	maxRecent = 50
	maxAlike  = 5
	// maxMessageBytes is what an outcome keeps. SQL's messages may be longer.
	maxMessageBytes = 1024

	// nearShare of the budget causes a notice. That lasts long enough to be seen after a nightly run.
	nearShare = 0.8
	nearFor   = 24 * time.Hour
	// maxNear limits what one group adds to every heartbeat.
	maxNear = 5
)

// recent lists calls, oldest first.
type recent []*event

// event has buffers for its texts, which the call that replaces it reuses.
type event struct {
	of                        *counters
	at                        time.Time
	nanos, revision, schema   uint64
	used                      program.Usage
	id, caller, step, message []byte
	code                      string
}

func (r *recent) add(c *counters, x *engine.Execution, request []byte, now time.Time) {
	var code, step, message string
	if a := x.Abort; a != nil {
		code, step, message = a.Code, a.Step, a.Message[:min(len(a.Message), maxMessageBytes)]
	}
	e := r.next(c, code)
	*e = event{
		of: c, at: now, nanos: uint64(x.Nanos), revision: x.Revision, schema: x.Schema, used: x.Used, code: code,
		id: append(e.id[:0], request...), caller: append(e.caller[:0], x.ID.Caller...),
		step: append(e.step[:0], step...), message: append(e.message[:0], message...),
	}
	if !x.ID.IsZero() {
		e.id = x.ID.Append(e.id)
	}
}

// next makes room at the end of the list.
func (r *recent) next(c *counters, code string) *event {
	oldest, alike := 0, 0
	for i, e := range slices.Backward(*r) {
		if e.of == c && e.code == code {
			if alike++; alike == maxAlike {
				oldest = i
				break
			}
		}
	}
	if alike < maxAlike && len(*r) < maxRecent {
		oldest, *r = len(*r), append(*r, new(event))
	}
	e := (*r)[oldest]
	*r = append(slices.Delete(*r, oldest, oldest+1), e)
	return e
}

func (r recent) list(node string) (out []client.RecentCall) {
	for _, e := range slices.Backward(r) {
		out = append(out, client.RecentCall{
			Time: e.at.UTC().Truncate(time.Millisecond), Node: node, Kind: e.of.kind.String(), Name: e.of.name,
			ID: strings.ToValidUTF8(string(e.id), ""), Caller: string(e.caller), Revision: e.revision, Schema: e.schema,
			Millis: millis(e.nanos), RowsRead: e.used.Rows, Budget: e.used.Share,
			Code: e.code, Step: string(e.step), Message: strings.ToValidUTF8(string(e.message), ""),
		})
	}
	return out
}

// ForgetRecent forgets the aborted and the slow calls, because their ids and messages may have values of rows.
func (t *Table) ForgetRecent() {
	p := t.period.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aborts, p.slow = nil, nil
}

// nearCall is the last call of a procedure that came near its budget.
type nearCall struct {
	procedure string
	schema    uint64
	at        time.Time
}

func (p *period) noteNear(call nearCall) {
	p.near = slices.DeleteFunc(p.near, func(n nearCall) bool { return n.procedure == call.procedure })
	if p.near = append(p.near, call); len(p.near) > maxNear {
		p.near = slices.Delete(p.near, 0, 1)
	}
}

// Troubles has a notice for each procedure that came near its budget under the present schema. All
// nodes use the same words, so that the status can show it once.
func (t *Table) Troubles(group string, schema uint64) (out []api.Trouble) {
	p := t.period.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.near {
		if n.schema == schema && t.now().Sub(n.at) < nearFor {
			out = append(out, api.Trouble{
				Severity: api.Notice, Group: group,
				What:    fmt.Sprintf("the procedure %s of %s has used at least %.0f%% of its budget", n.procedure, group, 100*nearShare),
				Affects: "a call that needs more than the budget aborts with cost_exceeded or limit_exceeded",
				Do:      "narrow its scans, add an index, or split its work; see what it uses: lockstep calls " + group + " --sort budget",
			})
		}
	}
	return out
}
