package replica

import "lockstep/engine"

// HasOpenBarrier implements router.Group.
func (c *Replica) HasOpenBarrier() bool {
	at := c.State.Position()
	return at.Format < engine.FormatGuards && at.Prepared > 0 && c.State.HasBarrier()
}
