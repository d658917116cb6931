package across

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/replica"
	"lockstep/router/order"
)

// lingers has order.Request.Linger by operation. With entries of their own, these would delay the
// next prepare by a round. It is read-only.
var lingers = map[string]time.Duration{
	string(coordinator.Begin(&coordinator.Record{}).Source): 500 * time.Microsecond,
	string(coordinator.Finish(nil).Source):                  10 * time.Millisecond,
}

// serve answers a question from this node's replica. If that closes, the error wraps
// order.ErrDraining, after which nodes of every version ask another node.
func (gs *Groups) serve(ctx context.Context, c *replica.Replica, q *question) (a answer, err error) {
	switch {
	case q.writes():
		a.Reply, err = gs.order(ctx, c, q, &order.Request{Patience: patience})
	case q.Cover != nil && q.Result != nil:
		a.Result = resultFor(q.Cover, q.Result, c.State.Compiled(), engine.FirstFormat) // a record's doubles have no points either
	case q.Cover != nil:
		if typed, refusal := program.ParseTransaction(q.Cover.Document, c.State.Compiled()); refusal == nil {
			a.Cover = c.Judge(q.Cover.Who, &typed).Cover
		}
	case q.Lookup != nil || q.Inspect != "":
		err = read(ctx, c, q, &a)
		fallthrough
	default:
		a.Position = gs.positionOf(c)
	}
	if router.ReplicaClosed(err) {
		err = fmt.Errorf("%w: %w", order.ErrDraining, err)
	}
	return a, err
}

func (gs *Groups) positionOf(c *replica.Replica) driver.Position {
	pos := c.State.Position()
	return driver.Position{Revision: pos.Revision, Incarnation: pos.Incarnation, Format: pos.Format, NowMillis: gs.Self.Clock.Now().UnixMilli()}
}

func catchUp(ctx context.Context, c *replica.Replica) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return c.CatchUp(ctx)
}

func read(ctx context.Context, c *replica.Replica, q *question, a *answer) error {
	if err := catchUp(ctx, c); err != nil {
		return err
	}
	if q.Lookup == nil {
		// A receipt replaces the prepared parts, so reading in this order finds one of them.
		if p := c.State.Prepared(q.Inspect); p != nil {
			a.Inspection.Prepared = p.Parts
			return nil
		}
	}
	v, err := c.State.View()
	if err != nil {
		return err
	}
	defer v.Close()
	if q.Lookup != nil {
		a.Record, err = v.Across(*q.Lookup)
		return err
	}
	receipt, _, err := v.Receipt(q.Inspect)
	a.Inspection.Manifest = receipt.Manifest
	return err
}

// order orders a prepare or an operation once. A refusal counts only if the replica is up to date.
func (gs *Groups) order(ctx context.Context, c *replica.Replica, q *question, r *order.Request) (outcome.Reply, error) {
	for caughtUp := false; ; caughtUp = true {
		compiled, format := c.State.Compiled(), c.State.Position().Format
		err := gs.fill(ctx, r, c, compiled, q)
		if err == nil {
			v, err := c.Order(ctx, r)
			if o := &v.Outcome; o.Committed && q.Prepare != nil {
				o.Result = resultFor(q.Prepare, o.Result, compiled, format)
			}
			switch {
			case err != nil, v.Kind == outcome.Executed, v.Kind == outcome.Duplicate, v.Kind == outcome.Held:
				return v, err
			case v.Kind == outcome.Fenced:
				return outcome.Reply{}, api.Fenced(c.Group, q.sender())
			case v.Kind != outcome.StaleSchema:
				return v, order.ErrOutcomeUnknown
			}
		}
		if err == nil || !caughtUp {
			err = catchUp(ctx, c)
		}
		if err != nil && r.Attempted { // never wrap it: after a closed replica, call would order it again
			err = order.ErrOutcomeUnknown
		}
		if err != nil {
			return outcome.Reply{}, err
		}
	}
}

// resultFor returns the result of a prepare with as much of its types as the sender needs.
func resultFor(p *driver.Prepare, logged []byte, compiled *program.Compiled, format uint32) []byte {
	r := participant.ParseResult(logged)
	if !p.Needed {
		return r.JSON
	}
	static, passed := compiled.ResultTexts(p.Document)
	if format < engine.FormatGuards {
		r.JSON = driver.PointDoubles(r.JSON, static)
	}
	v, err := value.FromJSON(r.JSON)
	if err != nil || !p.Typed { // the part that needs it reports the error
		return r.JSON
	}
	known, _ := lang.ParseTextTypes(r.TextTypes) // they are no deeper than the value
	r.TextTypes, r.Advisory = lang.TextTypesOf(v, known, passed, static.TextTypes()).JSON(), compiled.Language < lang.UpkeepVersion
	return r.Append(nil)
}

// fill sets the request's item for a schema.
func (gs *Groups) fill(ctx context.Context, r *order.Request, c *replica.Replica, compiled *program.Compiled, q *question) (err error) {
	var op program.Typed
	switch {
	case compiled == nil:
		return &api.Problem{Code: program.CodeInvalid, Group: c.Group, Detail: "group " + c.Group + " has no schema yet: run lockstep schema apply"}
	case c.State.Position().Format < engine.FormatServices:
		return &api.Problem{Code: program.CodeInvalid, Group: c.Group,
			Detail: upgrade.Refusal("transactions across groups need", engine.FormatServices)}
	case q.Prepare == nil:
		op = *q.Operate
		r.Linger = lingers[string(op.Source)]
	case q.Prepare.Concludes && c.State.Position().Format < coordinator.ConcludeFormat: // a recovery has lost the raise
		// Nobody sees this problem: the driver begins, and sends the part as a prepare.
		return &api.Problem{Code: "unavailable", Group: c.Group, Detail: "the group has gone back to an earlier format: try again"}
	default:
		if op, err = gs.checkPart(ctx, c, compiled, q.Prepare); err != nil {
			return err
		}
	}
	// The orderer issues the id and nobody else repeats it, so the item needs no fingerprint.
	r.Item = entry.Item{ID: r.Item.ID, Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
	r.Item.Restores = q.Prepare != nil && q.Prepare.Restores
	if who := q.sender(); who.IsTask() { // the log fences by the item's caller
		r.Item.ID.Caller, r.Item.Token = who.Name, who.Token
	}
	r.SchemaVersion = compiled.Version
	return nil
}

// checkPart checks a part like any transaction, and returns the operation that prepares it.
func (gs *Groups) checkPart(ctx context.Context, c *replica.Replica, compiled *program.Compiled, p *driver.Prepare) (program.Typed, error) {
	if p.Barrier {
		return p.Operation(participant.Barrier()), nil
	}
	done, err := gs.Parsing.AdmitPart(ctx, p.Who, p.Document)
	if err != nil {
		return program.Typed{}, err
	}
	typed, refusal := program.ParseTransaction(p.Document, compiled)
	done(typed.CompileCost)
	if refusal == nil {
		refusal = c.Judge(p.Who, &typed).Refusal
	}
	if refusal != nil {
		return typed, refusal
	}
	if w := c.Windows(); w != nil {
		if closed := api.CheckUpdates(w, gs.Self.Clock.Now()); closed != nil {
			return typed, closed
		}
	}
	return p.Operation(typed), nil
}
