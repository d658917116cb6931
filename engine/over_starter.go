package engine

import (
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/record"
)

// starter is the caller that has begun a run, of a procedure or of a statement. It is empty before FormatTenants.
type starter struct {
	caller string
	claims string // their digest; only a user has one
	role   string // of a session without a user, which has the name of the token that made it
}

func (s *starter) fields(c *record.Codec) { record.Texts(c, &s.caller, &s.claims, &s.role) }

func (s starter) isKnown() bool { return s != starter{} }
func (s starter) isUser() bool  { return s.claims != "" }

// asStarter returns what a run records about a caller who begins it.
func (c *callers) asStarter(who access.Who) starter {
	if c.format < FormatTenants {
		return starter{}
	}
	s := starter{caller: who.Name, claims: who.User().ClaimsDigest()}
	if !s.isUser() {
		_, session := access.SplitTokenID(who.Token)
		s.role = session.Role
	}
	return s
}

// mayDiscard reports whether a caller may restart or abandon an unfinished run. That loses the run's position, so
// the repeated command of its starter would change rows twice.
func (c *callers) mayDiscard(who access.Who, nowMillis int64, begunBy starter) bool {
	if c.format < FormatTenants || !c.restricts(who, nowMillis) {
		return true
	}
	return begunBy == c.asStarter(who)
}

// hidesRun reports whether a run may be another tenant's work. The caller then can't continue it, or see its params and counts.
func (c *callers) hidesRun(who access.Who, nowMillis int64, begunBy starter) bool {
	own := c.asStarter(who)
	if !begunBy.isKnown() || begunBy == own {
		return false
	}
	concernsUser := own.isUser() || begunBy.isUser()
	return concernsUser && c.restricts(who, nowMillis)
}

const (
	hiddenRun    = "the latest run was begun by another caller or with other claims, so you can't continue it"
	hiddenCounts = hiddenRun + ", and its counts are shown as 0"
)

func anothersRun(number int64) *program.Abort {
	return runConflict("run %d was begun by another caller; wait for its end, or let a writer restart or end it", number)
}
