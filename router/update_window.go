package router

import (
	"time"

	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/windows"
)

// refuseByWindow refuses a transaction during a closed window, unless it is already in flight or has an
// outcome. The replica must catch up first to find that outcome.
func (c *call) refuseByWindow(closure *windows.Closure, now time.Time) step {
	id := c.req.Item.ID
	if !c.keyed || c.group.Pending(id) {
		if c.keyed {
			return c.submit() // it joins the attempt in flight, or gets its outcome
		}
		return c.refuse(api.WindowClosed(closure, windows.Updates, now))
	}
	if !c.caughtUp {
		return mustCatchUp
	}
	found, p := c.recorded()
	switch {
	case p != nil:
		return c.refuse(p)
	case found:
		return ended
	}
	return c.refuse(api.WindowClosed(closure, windows.Updates, now))
}

// submit passes the call to the orderer. Windows no longer apply after that.
func (c *call) submit() step {
	c.begun = true
	if c.req.Trace != nil {
		*c.req.Trace = order.Trace{Handed: time.Now()}
	}
	c.group.Submit(&c.req)
	return ordering
}
