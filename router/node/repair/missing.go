package repair

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

const (
	// maxReported limits the missing parts in a heartbeat.
	maxReported = 10
	// idlePause is the time between two looks at a group that lacks nothing. An outvoted copy may still add parts.
	idlePause = 3 * time.Second
)

// Missing lists the oldest missing parts of a local group.
func (rp *Repairer) Missing(ctx context.Context, group string) (list api.MissingParts, err error) {
	c, err := rp.local(group)
	if err == nil {
		err = c.CatchUp(ctx)
	}
	if err != nil {
		return list, err
	}
	in, unknown := rp.pending(c)
	list, err = readMissing(c)
	list.Searching = in != nil || unknown != nil
	return list, err
}

func readMissing(c *replica.Replica) (api.MissingParts, error) {
	list, size := api.MissingParts{Missing: []api.MissingPart{}}, 0
	v, err := c.State.View()
	if err != nil {
		return list, err
	}
	defer v.Close()
	err = v.Losses(func(l participant.Loss) bool {
		if size >= pageBytes {
			list.More++
			return true
		}
		m := api.MissingPart{Revision: l.Revision, ID: l.ID.Key, Caller: l.ID.Caller, Coordinator: l.Coordinator, Since: time.UnixMilli(l.SinceMillis).UTC()}
		for _, doc := range l.Documents {
			m.Documents, size = append(m.Documents, doc), size+len(doc)
		}
		list.Missing = append(list.Missing, m)
		return true
	})
	return list, err
}

// watchMissing keeps the missing parts ready for heartbeats, which must not wait for the disk.
func (rp *Repairer) watchMissing(c *replica.Replica) {
	for pause := watchPause; rp.isOpen(c); process.Sleep(rp.Self.Ctx, pause) {
		in, unknown := rp.pending(c)
		list, err := readMissing(c)
		if err != nil {
			continue // an unreadable replica is reported by itself
		}
		shown := list.Missing[:min(len(list.Missing), maxReported)]
		d := api.Doubts{MoreInDoubt: list.More + len(list.Missing) - len(shown)}
		for _, m := range shown {
			d.InDoubt = append(d.InDoubt, api.InDoubt{
				ID: m.ID, Owner: m.Caller, Coordinator: m.Coordinator, Group: c.Group, Status: string(participant.Missing), Since: m.Since,
				Remedy: fmt.Sprintf("lockstep group repair %s@%d --apply", c.Group, m.Revision),
			})
		}
		replica.Local[progress](c).missing.Store(&d)
		pause = watchPause
		if in == nil && unknown == nil && len(shown) == 0 {
			pause = idlePause
		}
	}
}

// AddToReport adds a group's missing parts to its transactions in doubt.
func AddToReport(c *replica.Replica, to *api.Doubts) {
	if d := replica.Local[progress](c).missing.Load(); d != nil {
		to.InDoubt = slices.Concat(d.InDoubt, to.InDoubt)
		to.MoreInDoubt += d.MoreInDoubt
	}
}

// Repair applies or discards a missing part of a local group.
func (rp *Repairer) Repair(ctx context.Context, group string, who access.Who, order api.RepairOrder) (done api.Repaired, err error) {
	c, err := rp.local(group)
	if err != nil {
		return done, err
	}
	loss, err := findLoss(ctx, c, order.Revision)
	if err == nil && !order.Discard && !order.Again {
		err = rp.checkOtherAttempts(ctx, c, loss)
	}
	if err != nil {
		return done, err
	}
	done = api.Repaired{ID: loss.ID.Key, Status: "discarded"}
	request := participant.Repair{Revision: loss.Revision}
	if !order.Discard {
		done.Status, request.Attempt = "applied", rand.Text()
		defer func() {
			if err != nil { // if this fails too, the primary releases the rows
				_, _ = c.Operate(ctx, participant.Decide{Attempt: request.Attempt}.Operation())
			}
		}()
		if done.Results, err = rp.prepareAgain(ctx, c, who, loss, request.Attempt); err != nil {
			return done, err
		}
	}
	op := request.Operation()
	if order.Again && c.State.Position().Format >= participant.WithdrawFormat { // earlier formats refuse no second part
		op = request.Again()
	}
	o, err := c.Operate(ctx, op)
	switch o.Code {
	case participant.CodeRepaired:
		return done, notMissing(group, loss.Revision)
	case participant.CodeDecided, participant.CodeIDRepaired: // the next try counts the other repair
		return done, &api.Problem{Code: "unavailable", Group: group, Detail: o.Message + ": try again"}
	}
	done.Revision = o.Revision
	return done, err
}

func findLoss(ctx context.Context, c *replica.Replica, revision uint64) (found participant.Loss, err error) {
	v, err := freshView(ctx, c)
	if err != nil {
		return found, err
	}
	defer v.Close()
	err = v.Losses(func(l participant.Loss) bool {
		found = l
		return l.Revision < revision
	})
	if err == nil && found.Revision != revision {
		err = notMissing(c.Group, revision)
	}
	return found, err
}

func notMissing(group string, revision uint64) error {
	const format = "no part with revision %d is missing; it may be repaired already, or another attempt stands for it: see lockstep group repair %s"
	return &api.Problem{Code: "not_found", Group: group, Detail: fmt.Sprintf(format, revision, group)}
}

// prepareAgain prepares the lost documents under a new attempt, and returns their results.
func (rp *Repairer) prepareAgain(
	ctx context.Context, c *replica.Replica, who access.Who, loss participant.Loss, attempt string,
) (results []json.RawMessage, err error) {
	group := c.Group
	g, err := rp.Groups.Find(ctx, group)
	if err != nil {
		return nil, err
	}
	// The note names no parts, so the primary aborts an abandoned attempt without asking anybody.
	note := coordinator.Record{ID: entry.ID{Key: loss.ID.Key, Caller: who.Name}, Attempt: attempt, Coordinator: g}
	advice := fmt.Sprintf("; the part is still missing: remove the cause, or run lockstep group repair %s@%d --discard", group, loss.Revision)
	for giveUp := time.Now().Add(settleWait); len(results) < len(loss.Documents); {
		v, err := rp.Groups.Prepare(ctx, g, &driver.Prepare{
			Prepare: participant.Prepare{Attempt: attempt, Index: len(results), ID: note.ID, Note: note.Encode(), Waits: true},
			Who:     who, Document: loss.Documents[len(results)], Restores: c.HasQuota(),
		})
		switch refusal, refused := errors.AsType[*program.Refusal](err); {
		case refused:
			return nil, &api.Problem{Code: "invalid", Group: group, Detail: refusal.Error() + advice}
		case err != nil:
			return nil, err
		case v.Outcome.Committed:
			results = append(results, v.Outcome.Result)
		case v.Kind != outcome.Held:
			return nil, &api.Problem{Code: "in_doubt", Group: group, Step: v.Outcome.Step, Detail: fmt.Sprintf("the part aborts with %s: %s%s", v.Outcome.Code, v.Outcome.Message, advice)}
		case time.Now().After(giveUp):
			return nil, &api.Problem{Code: v.Outcome.Code, Group: group, Detail: v.Outcome.Message}
		default:
			process.Sleep(ctx, settlePause)
		}
	}
	return results, nil
}
