package router

import (
	"cmp"
	"time"

	"lockstep/router/api"
)

const (
	// heldPatience is how long a transaction waits for rows that a prepared part holds.
	heldPatience = time.Second
	// Each attempt goes through the log, so the pauses between them grow.
	heldPauseMin = time.Millisecond
	heldPauseMax = 100 * time.Millisecond
)

func rowHeld() *api.Problem {
	return &api.Problem{Code: "row_held", RetryAfter: heldPauseMax,
		Detail: "a transaction across groups holds rows that this one needs: send it again; lockstep status lists the transactions in doubt"}
}

// awaitRelease pauses before a held transaction is tried again, or returns why it gives up.
func (c *call) awaitRelease() *api.Problem {
	if c.heldSince.IsZero() {
		c.heldSince = time.Now()
	}
	waited := time.Since(c.heldSince)
	pause := min(max(waited/2, heldPauseMin), heldPauseMax)
	// An attempt just before the deadline would turn a definite answer into an unknown outcome.
	if waited+pause > heldPatience || time.Until(c.deadline) < pause+heldPauseMax {
		p := rowHeld()
		p.Detail, p.Unknown = cmp.Or(c.answer.Verdict.Outcome.Message, p.Detail), c.req.Attempted
		return p
	}
	c.backOff(pause)
	return nil
}
